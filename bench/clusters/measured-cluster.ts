/** A node that runs. */
export interface MeasuredNode {
  /** HOST:PORT for clients. */
  readonly address: string;
  readonly processId: number;
}

/** The system under test. */
export type System = 'raftctl' | 'etcd';
