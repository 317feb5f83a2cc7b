/** Says which nodes watch the directory of a trigger. */
import type { FilesTrigger } from '../../../records/automation/files.ts';
import { isSharePath } from './shares/share-path.ts';

/** Whether only the node on which the trigger was added watches. */
export function hasOneWatcher({ labels, path }: FilesTrigger): boolean {
  return labels.length === 0 && !isSharePath(path);
}
