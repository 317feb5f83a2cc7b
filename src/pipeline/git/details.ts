/** Reads the facts about a checkout that few pipelines need. */
import { recordsOf, runGit } from './run-git.ts';
import type { GitDetail } from '../expressions/git-values.ts';

/**
 * Returns a detail, or '' if the checkout does not have it.
 * @throws GitFailure
 */
export type ReadDetail = (detail: GitDetail) => Promise<string>;

export function localDetails(directory: string): ReadDetail {
  return async (detail) => {
    if (detail === 'message') return messageOf(directory);
    if (detail === 'repository') {
      const url = await runGit(directory, ['config', '--default=', '--get', 'remote.origin.url']);
      return repositoryOf(url.trim());
    }
    const head = ['for-each-ref', '--format=%(symref:lstrip=3)', 'refs/remotes/origin/HEAD'];
    return recordsOf(await runGit(directory, head), '\n')[0] ?? '';
  };
}

/** Returns the message of HEAD, without its final line break. */
export async function messageOf(directory: string): Promise<string> {
  const options = ['--no-show-signature', '--encoding=UTF-8', '--ignore-missing', '--format=%B'];
  return (await runGit(directory, ['log', '-1', ...options, 'HEAD', '--'])).trimEnd();
}

/**
 * Returns the path of a repository on its server, such as `owner/name`, without the host or any
 * credentials. For a local path, it returns the last two segments.
 */
export function repositoryOf(url: string): string {
  const remote = /^(?:(?!file:)[a-z][\w+.-]*:\/\/[^/]*|(?!file:)[^/\\:]{2,}:)([^?#]*)/i.exec(
    url,
  )?.[1];
  const segments = (remote ?? url).split(/[/\\]/).filter((each) => !/^(?:\.*|\.git)$/.test(each));
  return (remote === undefined ? segments.slice(-2) : segments).join('/').replace(/\.git$/, '');
}
