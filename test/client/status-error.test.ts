import { Metadata, type ServiceError, status } from '@grpc/grpc-js';
import { expect, test } from 'vitest';
import { fromStatus } from '../../src/client/routing/status-error.js';

const call = { address: '127.0.0.1:7401', path: '/raftctl.v1.KvService/Put', secured: true };

/** A failure as the library says it. */
function failure(code: status, details: string): ServiceError {
  return Object.assign(new Error(details), { code, details, metadata: new Metadata() });
}

test('a node that hangs up on a secured connection may not take the certificate that it was shown, and is said to', () => {
  // What the library says of a client whose certificate has expired, or is of a stranger: with TLS 1.3 it is connected before it is judged.
  const details = 'No connection established. Last error: null. Resolution note: ';
  expect(fromStatus(failure(status.UNAVAILABLE, details), call)).toMatchObject({
    code: 'E_CONN_REFUSED',
    message: '127.0.0.1:7401 closed the connection at once',
    hint: expect.stringContaining('--cert FILE --key FILE'),
    retryable: true,
  });
});

test('a request that is too large has changed nothing; of one whose answer is, nobody knows', () => {
  const refused = failure(status.RESOURCE_EXHAUSTED, 'Received message larger than max (5000000 vs 4194304)');
  expect(fromStatus(refused, call)).toMatchObject({ code: 'E_TOO_LARGE', changed: 'no' });
  const unsaid = failure(status.RESOURCE_EXHAUSTED, 'Sent message larger than max (5000000 vs. 4194304)');
  expect(fromStatus(unsaid, call)).toMatchObject({ code: 'E_TOO_LARGE', changed: 'unknown' });
});
