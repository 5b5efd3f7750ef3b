import { once } from 'node:events';
import { Etcd3 } from 'etcd3';

const client = new Etcd3({ hosts: process.argv.slice(2) });

// When its last watcher ends, etcd3 closes all its connections, and other calls can fail. So one watcher stays.
const standing = await client.watch().key('unused').create();

async function untilChange(prefix = '', revision = '') {
  const next = String(BigInt(revision) + 1n);
  const watcher = client.watch().prefix(prefix).startRevision(next).watcher();
  await once(watcher, 'data');
  await watcher.cancel();
}

// A lock
async function lock(key = '', owner = '') {
  const lease = client.lease(10);
  try {
    for (;;) {
      const { succeeded, header } = await client.if(key, 'Create', '==', 0).then(lease.put(key).value(owner)).commit();
      if (succeeded) return { token: header.revision, lease };
      await untilChange(key, header.revision);
    }
  } catch (error) {
    await lease.revoke().catch(() => {});
    throw error;
  }
}

async function deposit(owner = '') {
  const { token, lease } = await lock('locks/account', owner);
  try {
    const balance = (await client.get('account').number()) ?? 0;
    const { succeeded } = await client
      .if('locks/account', 'Create', '==', token)
      .then(client.put('account').value(balance + 10))
      .commit();
    if (!succeeded) throw new Error(`${owner} has lost the lock`);
  } finally {
    await lease.revoke().catch(() => {});
  }
}

await Promise.all(['anna', 'ben', 'cleo'].map(deposit));
console.log(`balance: ${await client.get('account')}`);

// An election
const election = client.election('planner', 10);
const anna = await election.campaign('anna').wait();
const seat = await anna.getCampaignKey();
const token = (await client.get(seat).exec()).kvs[0]?.create_revision;
if (token === undefined) throw new Error('anna has lost the leadership');

const campaign = election.campaign('ben').wait();
await anna.resign();
const ben = await campaign;
console.log(`leader: ${await election.leader()}`);

const plan = client.put('plan').value('by anna');
const late = await client.if(seat, 'Create', '==', token).then(plan).commit();
console.log(`the old leader can write: ${late.succeeded}`);
await ben.resign();

// A queue
async function work(worker = '') {
  const lease = client.lease(10);
  try {
    for (;;) {
      const jobs = client.getAll().prefix('queue/jobs/').limit(1000);
      const { kvs, header } = await jobs.sort('Create', 'Ascend').exec();
      if (kvs.length === 0) return;
      for (const job of kvs) {
        const key = String(job.key);
        const claim = key.replace('jobs', 'claims');
        const claimed = await client
          .if(key, 'Mod', '==', job.mod_revision)
          .and(claim, 'Create', '==', 0)
          .then(lease.put(claim).value(worker))
          .commit();
        if (!claimed.succeeded) continue;
        const result = String(job.value).toUpperCase();
        const done = client.put(key.replace('jobs', 'done')).value(result);
        await client
          .if(claim, 'Create', '==', claimed.header.revision)
          .then(done, client.delete().key(key), client.delete().key(claim))
          .commit();
      }
      await untilChange('queue/', header.revision);
    }
  } finally {
    await lease.revoke().catch(() => {});
  }
}

for (const [id, job] of ['wash', 'dry', 'fold'].entries()) {
  await client.put(`queue/jobs/${id}`).value(job);
}
await Promise.all(['anna', 'ben'].map(work));
const results = await client.getAll().prefix('queue/done/').strings();
console.log(`done: ${Object.values(results).join(' ')}`);
await standing.cancel();
client.close();
