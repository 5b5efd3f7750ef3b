import type { Message } from '../../../src/gen/raft/v1/raft.js';
import { Output, StepError } from './output.js';
import type { StoryNode } from './story-node.js';

/** The state of a transcript: its nodes, the messages in flight, and the output. */
export class Environment {
  /** The node with id i is at index i - 1. */
  readonly nodes: StoryNode[] = [];
  /** Oldest first. They stay until a step delivers or drops them. */
  messages: Message[] = [];
  readonly output = new Output();

  /** @throws StepError if there is no such node */
  nodeOf(id: number): StoryNode {
    const found = this.nodes[id - 1];
    if (found === undefined) throw new StepError(`there is no node ${id}`);
    return found;
  }
}
