import { createClient, RaftctlError } from 'raftctl/client';

const client = createClient({ endpoints: process.argv.slice(2) });

// Adds one to a counter. If another writer was faster, it tries again.
async function increment(key = 'visits') {
  for (;;) {
    const { value = '0', version = 0 } = (await client.kv.get(key)) ?? {};
    const next = String(Number(value) + 1);
    if ((await client.kv.cas(key, { version }, next)).swapped) return;
  }
}

try {
  await Promise.all([increment(), increment(), increment()]);

  // The client finds the new leader by itself.
  await client.transferLeader();
  await increment();

  const visits = await client.kv.get('visits', { timeoutMs: 5000 });
  const { voters } = await client.listMembers();
  console.log(`${visits?.value} visits, stored on nodes ${voters.join(', ')}`);
} catch (error) {
  if (!(error instanceof RaftctlError)) throw error;
  console.error(`${error.code}: ${error.message}`);
  process.exitCode = error.exitCode;
} finally {
  client.close();
}
