// Loaded into every Node process of the tests. It throws before a connection that could reach a user's cluster.
// Test servers listen on loopback, on ports from 10000 on. Ports below 10 stand for a node that is down.
// The examples of the pages have their own loopback network with the usual ports, which docs/site.ts checks first.
const { subscribe } = require('node:diagnostics_channel');

function isOwnServer(ip, port) {
  const [, network] = /^(?:::ffff:)?127\.(\d+)\./.exec(ip) ?? [];
  if (Number(network) > 0) return true;
  return (network === '0' || ip === '::1') && (port < 10 || port >= 10_000);
}

subscribe('net.client.socket', ({ socket }) => {
  socket.on('connectionAttempt', (ip, port) => {
    // A Unix socket has no port.
    if (port === undefined || isOwnServer(ip, port)) return;
    throw new Error(`a test tried to connect to ${ip} port ${port}, which is not one of its servers`);
  });
});
