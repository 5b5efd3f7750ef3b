import { describeWith } from '../clusters/describe-with.js';
import { namesSlowDisk } from './slow-disk-story.js';
import { etcdSubject } from './subjects.js';

describeWith('etcd', 'on etcd', () => namesSlowDisk(etcdSubject));
