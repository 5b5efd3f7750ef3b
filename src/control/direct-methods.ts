import {
  CompareAndSetRequest,
  CompareAndSetResponse,
  DeleteRequest,
  DeleteResponse,
  GetRequest,
  GetResponse,
  KvServiceService as Kv,
  PutRequest,
  PutResponse,
} from '../gen/raftctl/v1/kv.js';
import { ProposeRequest, ProposeResponse, QueryRequest, QueryResponse } from '../gen/raftctl/v1/proposal.js';
import {
  CompareAndWriteRequest,
  CompareAndWriteResponse,
  ReadRequest,
  ReadResponse,
  RegisterServiceService as Register,
  WriteRequest,
  WriteResponse,
} from '../gen/raftctl/v1/register.js';
import { type DirectMethod, directMethod } from './direct-call.js';
import type { kvService, registerService } from './services/kv-service.js';
import { proposalDefinition, type proposalService } from './services/propose-stream.js';

/** The unary methods of which there are as many calls as there is load. */
export function directMethods(
  proposals: ReturnType<typeof proposalService>,
  kv: ReturnType<typeof kvService>,
  register: ReturnType<typeof registerService>,
): readonly DirectMethod[] {
  return [
    directMethod(proposalDefinition.propose, ProposeRequest, ProposeResponse, proposals.propose),
    directMethod(proposalDefinition.query, QueryRequest, QueryResponse, proposals.query),
    directMethod(Kv.get, GetRequest, GetResponse, kv.get),
    directMethod(Kv.put, PutRequest, PutResponse, kv.put),
    directMethod(Kv.delete, DeleteRequest, DeleteResponse, kv.delete),
    directMethod(Kv.compareAndSet, CompareAndSetRequest, CompareAndSetResponse, kv.compareAndSet),
    directMethod(Register.read, ReadRequest, ReadResponse, register.read),
    directMethod(Register.write, WriteRequest, WriteResponse, register.write),
    directMethod(Register.compareAndWrite, CompareAndWriteRequest, CompareAndWriteResponse, register.compareAndWrite),
  ];
}
