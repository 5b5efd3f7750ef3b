import type { Mutant } from './mutants.js';

/** Bugs of the node: loop, proposals, reads, sessions, snapshots, state machine and peer handshake. */
export const nodeMutants: readonly Mutant[] = [
  {
    name: 'X3',
    profile: 'reads',
    what: 'a lease does not end',
    changes: [
      {
        file: 'node/calls/reading',
        from: 'context.options.clock() < lease.fromMs + lease.lengthMs',
        to: 'true',
      },
    ],
  },
  {
    name: 'X3-promise',
    profile: 'leases',
    what: 'a follower forgets a leader to which it has promised a lease',
    changes: [{ file: 'node/leadership/failover', from: 'ticks < this.#promiseEndTick || ', to: '' }],
  },
  {
    name: 'X3-round',
    profile: 'leases',
    what: 'a lease starts from a round that did not ask for it',
    changes: [{ file: 'node/calls/reading', from: 'message.wantsLease = ', to: 'message.wantsLease = false && ' }],
  },
  {
    name: 'X3-old',
    profile: 'leases',
    what: 'a follower forgets a leader of a release that takes a lease without asking',
    changes: [{ file: 'node/leadership/failover', from: 'wantsLease !== false', to: 'wantsLease === true' }],
  },
  {
    name: 'X3-restart',
    profile: 'leases',
    what: 'a restart ends a promise',
    changes: [
      { file: 'node/loop/core', from: 'leaseOutlivesRestart: mayHavePromised', to: 'leaseOutlivesRestart: false' },
    ],
  },
  {
    name: 'X3-joint',
    profile: 'leases',
    what: 'a lease outlasts a change of the configuration',
    changes: [{ file: 'node/calls/reading', from: ' || lease.confIndex !== pendingConfIndex', to: '' }],
  },
  {
    name: 'X18',
    profile: 'snapshots',
    what: 'a snapshot is staged while another one is being installed',
    changes: [
      { file: 'node/snapshots', from: 'if (this.staged)', to: 'if (false)' },
      {
        file: 'node/snapshots',
        from: 'message.term < term || metadata.index <= commit',
        to: 'false',
      },
    ],
  },
  {
    name: 'X22',
    what: 'a retry is applied again',
    changes: [
      {
        file: 'node/state/sessions',
        from: 'const before = isNew ? undefined : readResult(txn, client, session.sequence);',
        to: 'const before = undefined;',
      },
    ],
  },
  {
    name: 'X22-batch',
    what: 'a retry is applied again if it is part of a batch',
    changes: [{ file: 'node/state/sessions', from: ': first.sequence > known.highest;', to: ': true;' }],
  },
  {
    name: 'X23',
    what: 'a proposal that the core dropped is acknowledged by whatever is at the end of the log',
    changes: [
      {
        file: 'node/calls/proposing',
        from: 'this.pending.resolve(context, error);',
        to: 'this.pending.resolve(context, { index: this.context.core.raft.raftLog.lastIndex(), term: this.context.core.raft.term, result: new Uint8Array(), duplicate: false });',
      },
    ],
  },
  {
    name: 'X24',
    what: 'a result goes to the oldest caller, even if the entry is not its own',
    changes: [
      {
        file: 'node/loop/proposals',
        from: 'const id = this.idOf(context);',
        to: 'const id = this.idOf(context) ?? [...this.waiting][0]?.[0];',
      },
      {
        file: 'node/calls/proposing',
        from: "this.pending.failAll(outcomeUnknown('the leader changed while the proposal was in flight'));",
        to: '',
      },
    ],
  },
  {
    name: 'X32',
    profile: 'disk',
    what: 'a flush counts for what was handed out after it',
    changes: [
      {
        file: 'node/loop/driver',
        from: 'this.core.onPersistReady(settled[count - 1].number);',
        to: 'this.core.onPersistReady((this.unflushed.at(-1) ?? settled[count - 1]).number);',
      },
    ],
  },
  {
    name: 'X34',
    profile: 'members',
    what: 'a node that has lost its disk takes part again',
    changes: [
      {
        file: 'transport/hello',
        from: 'if (hello.configIndex === 0 && identity.isVoter(hello.from))',
        to: 'if (false)',
      },
      { file: 'transport/hello', from: 'if (identity.configIndex === 0 && hello.hearerIsVoter)', to: 'if (false)' },
      { file: 'transport/hello', from: 'if (!isVoter)', to: 'if (true)' },
      { file: 'transport/hello', from: 'known === undefined || known === instance', to: 'true' },
      { file: 'transport/hello', from: 'checkOwnInstance(hello, identity) ??', to: '' },
    ],
  },
  {
    name: 'X35',
    profile: 'members',
    what: 'the id of the cluster is not compared, nor that of the data directory',
    changes: [
      { file: 'transport/hello', from: 'if (hello.clusterId !== identity.clusterId) {', to: 'if (false) {' },
      { file: 'transport/hello', from: 'known === undefined || known === instance', to: 'true' },
      { file: 'transport/hello', from: 'checkOwnInstance(hello, identity) ??', to: '' },
    ],
  },
  {
    name: 'X38',
    what: 'the condition of a compare-and-set is judged when it is proposed',
    changes: [
      {
        file: 'node/calls/proposing',
        from: 'offer(proposal, onOutcome, position = 0) {\n',
        to: `offer(given, onOutcome, position = 0) {
        let proposal = given;
        const command = given.kind === CommandKind.MACHINE && this.context.options.stateMachine.name === 'kv' ? KvCommand.decode(given.payload) : undefined;
        if (command?.op?.$case === 'compareAndSet') {
            const { key, expect, value } = command.op.value;
            const query = KvQuery.encode({ op: { $case: 'get', value: { key } } }).finish();
            const view = scopedView(this.context.options.store.view(), KeyspacePrefix.machine);
            const [pair] = KvAnswer.decode(this.context.options.stateMachine.read(view, query)).pairs;
            const holds = expect.condition.$case === 'absent' ? pair === undefined : pair?.value === expect.condition.value;
            if (holds) proposal = { ...given, payload: KvCommand.encode({ op: { $case: 'put', value: { key, value } } }).finish() };
        }
`,
      },
      {
        file: 'node/calls/proposing',
        from: "import { sessionProblem } from '../state/sessions.js';",
        to: "import { sessionProblem } from '../state/sessions.js';\nimport { KvAnswer, KvCommand, KvQuery } from '../../gen/raftctl/v1/kv.js';\nimport { KeyspacePrefix, scopedView } from '../state/keyspace.js';",
      },
    ],
  },
  {
    name: 'X39',
    profile: 'reads',
    what: 'a follower answers a linearizable read from what it has applied',
    changes: [
      {
        file: 'node/calls/reading',
        from: 'if (consistency !== Consistency.LOCAL)\n',
        to: 'if (consistency !== Consistency.LOCAL && this.context.isLeader)\n',
      },
    ],
  },
  {
    name: 'X70',
    what: 'readers see the slices of a long entry',
    changes: [{ file: 'node/loop/applier', from: 'this.unfinished?.held?.view', to: 'options.store.view()' }],
  },
  {
    name: 'X71',
    what: 'a node that restarts in a long entry begins it again',
    changes: [{ file: 'node/loop/applier', from: 'this.slice, begun)', to: 'this.slice)' }],
  },
  {
    name: 'X40',
    what: 'sessions expire by the clock of each node',
    changes: [
      {
        file: 'node/loop/applier',
        from: 'const step = steps.next();',
        to: `if (clock() - (this.expiredMs ?? 0) > 3000) {
            this.expiredMs = clock();
            for (const { key } of [...txn.range({ start: Uint8Array.of(2, 3), end: Uint8Array.of(2, 4) })]) txn.delete(key);
        }
        const step = steps.next();`,
      },
    ],
  },
];
