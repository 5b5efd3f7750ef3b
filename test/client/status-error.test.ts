import { Metadata, type ServiceError, status } from '@grpc/grpc-js';
import { expect, onTestFinished, test } from 'vitest';
import { openClient } from '../../src/client/library/client.js';
import { statusAt } from '../../src/client/node-calls.js';
import { fromStatus } from '../../src/rpc/status-error.js';
import { freePorts } from '../harness/ports.js';

const call = { address: '127.0.0.1:7401', path: '/raftctl.v1.KvService/Put', secured: true };

/** An error as grpc-js reports it. */
function failure(code: status, details: string): ServiceError {
  return Object.assign(new Error(details), { code, details, metadata: new Metadata() });
}

test('every client in a process learns that a stopped node refuses the connection', async () => {
  const address = `127.0.0.1:${await freePorts(1)}`;
  for (let count = 0; count < 3; count++) {
    const client = openClient({ endpoints: [address] });
    onTestFinished(() => client.close());
    await expect(statusAt(client.context, address)).rejects.toThrow('refused the connection');
  }
});

test('a TLS connection that closes at once gets a hint about the client certificate', () => {
  // grpc-js reports this for an expired or foreign client certificate. TLS 1.3 verifies it after the handshake.
  const details = 'No connection established. Last error: null. Resolution note: ';
  expect(fromStatus(failure(status.UNAVAILABLE, details), call)).toMatchObject({
    code: 'E_CONN_REFUSED',
    message: '127.0.0.1:7401 closed the connection at once',
    hint: expect.stringContaining('--cert FILE --key FILE'),
    retryable: true,
  });
});

test('a connection that closes during the TLS handshake is retried, and does not blame the authority', () => {
  const reason = 'Client network socket disconnected before secure TLS connection was established';
  const closed = failure(status.UNAVAILABLE, `No connection established. Last error: Error: ${reason}`);
  expect(fromStatus(closed, call)).toMatchObject({ retryable: true, hint: expect.stringContaining('limit') });
});

test('an oversized request changes nothing, and an oversized response leaves the outcome unknown', () => {
  const refused = failure(status.RESOURCE_EXHAUSTED, 'Received message larger than max (5000000 vs 4194304)');
  expect(fromStatus(refused, call)).toMatchObject({ code: 'E_TOO_LARGE', changed: 'no' });
  const unsaid = failure(status.RESOURCE_EXHAUSTED, 'Sent message larger than max (5000000 vs. 4194304)');
  expect(fromStatus(unsaid, call)).toMatchObject({ code: 'E_TOO_LARGE', changed: 'unknown' });
});

test('a connection that the server ends with an HTTP/2 error is lost, so its calls are retried', () => {
  const reset = failure(status.INTERNAL, 'Received RST_STREAM with code 2 (Internal server error)');
  expect(fromStatus(reset, call)).toMatchObject({ code: 'E_CONN_REFUSED', changed: 'unknown', retryable: true });
});

test('a call that still waited for a connection when its channel was replaced has timed out unsent', () => {
  const closed = failure(status.UNAVAILABLE, 'Channel closed before call started');
  expect(fromStatus(closed, call)).toMatchObject({ code: 'E_CONN_TIMEOUT', changed: 'no', retryable: true });
});

test('a 502 of a proxy leaves the outcome unknown', () => {
  const bad = failure(status.UNAVAILABLE, 'Received HTTP status code 502');
  expect(fromStatus(bad, call)).toMatchObject({ code: 'E_CONN_REFUSED', changed: 'unknown', retryable: true });
});

test('a certificate that is not valid yet points to the clocks, and not to the authority', () => {
  const details = 'No connection established. Last error: Error: certificate is not yet valid';
  expect(fromStatus(failure(status.UNAVAILABLE, details), call).hint).toMatch(/^check the clock/);
});
