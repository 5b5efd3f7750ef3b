/** A node that runs. */
export interface MeasuredNode {
  /** HOST:PORT for clients. */
  readonly address: string;
  readonly processId: number;
}

/** The system under test. */
export type System = 'raftctl' | 'etcd';

/** A cluster of real processes on loopback, of either system. */
export interface MeasuredCluster {
  readonly system: System;
  nodes(): readonly MeasuredNode[];
  /** Address of the node that leads now. */
  leader(): Promise<string>;
  /** Ends all processes and removes their data. */
  stop(): Promise<void>;
}
