import { createClient, RaftctlError } from 'raftctl/client';

const client = createClient({ endpoints: process.argv.slice(2) });
const { kv, leases } = client;

// A lock
async function nextChange(changes = kv.watch({ prefix: '' })) {
  try {
    for await (const _ of changes) return;
  } catch (error) {
    const isGone = error instanceof RaftctlError && error.code === 'E_NO_REVISION';
    if (!isGone) throw error;
  }
}

async function lock(key = '', owner = '') {
  const { id: lease, signal, release } = await leases.hold(10);
  try {
    for (;;) {
      const { succeeded, revision } = await kv.txn({
        compare: [{ key, version: 0 }],
        success: [{ op: 'put', key, value: owner, lease }],
      });
      if (succeeded) return { fence: { key, version: revision }, signal, release };
      await nextChange(kv.watch({ key }, { fromRevision: revision + 1, signal }));
    }
  } catch (error) {
    await release().catch(() => {});
    throw error;
  }
}

async function deposit(owner = '') {
  const { fence, release } = await lock('locks/account', owner);
  try {
    const balance = Number((await kv.get('account'))?.value ?? 0);
    const { succeeded } = await kv.txn({
      compare: [fence],
      success: [{ op: 'put', key: 'account', value: String(balance + 10) }],
    });
    if (!succeeded) throw new Error(`${owner} has lost the lock`);
  } finally {
    await release().catch(() => {});
  }
}

await Promise.all(['anna', 'ben', 'cleo'].map(deposit));
console.log(`balance: ${(await kv.get('account'))?.value}`);

// An election
const anna = await lock('leader', 'anna');
const campaign = lock('leader', 'ben');
await anna.release();
const ben = await campaign;
console.log(`leader: ${(await kv.get('leader'))?.value}`);

const late = await kv.txn({
  compare: [anna.fence],
  success: [{ op: 'put', key: 'plan', value: 'by anna' }],
});
console.log(`the old leader can write: ${late.succeeded}`);
await ben.release();

// A queue
async function work(worker = '') {
  const { id: lease, signal, release } = await leases.hold(10);
  try {
    for (;;) {
      const { pairs, revision } = await kv.list({ prefix: 'queue/jobs/' });
      if (pairs.length === 0) return;
      for (const { key, value, version } of pairs) {
        const claim = key.replace('jobs', 'claims');
        const unchanged = { key, version };
        const claimed = await kv.txn({
          compare: [unchanged, { key: claim, version: 0 }],
          success: [{ op: 'put', key: claim, value: worker, lease }],
        });
        if (!claimed.succeeded) continue;
        const result = value.toUpperCase();
        await kv.txn({
          compare: [{ key: claim, version: claimed.revision }],
          success: [
            { op: 'put', key: key.replace('jobs', 'done'), value: result },
            { op: 'delete', key },
            { op: 'delete', key: claim },
          ],
        });
      }
      const options = { fromRevision: revision + 1, signal };
      await nextChange(kv.watch({ prefix: 'queue/' }, options));
    }
  } finally {
    await release().catch(() => {});
  }
}

for (const [id, job] of ['wash', 'dry', 'fold'].entries()) {
  await kv.put(`queue/jobs/${id}`, job);
}
await Promise.all(['anna', 'ben'].map(work));
const { pairs } = await kv.list({ prefix: 'queue/done/' });
console.log(`done: ${pairs.map(({ value }) => value).join(' ')}`);
client.close();
