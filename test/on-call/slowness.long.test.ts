import { describe } from 'vitest';
import { namesSlowDisk } from './slow-disk-story.js';
import { nodesSubject } from './subjects.js';

describe('on raftctl’s nodes', () => namesSlowDisk(nodesSubject));
