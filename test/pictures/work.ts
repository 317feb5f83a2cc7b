/** Gives the sample cluster its runs, triggers and settings. The modules mostly sleep. */
import { execFileSync } from 'node:child_process';
import { createHmac, randomUUID } from 'node:crypto';
import { cpSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import type { SampleCluster } from './cluster.ts';

const REPORT_DAYS = 31;

/** The IDs of the runs that the pictures show. */
export interface SampleRuns {
  readonly failed: string;
  readonly ci: string;
  readonly finishedSweep: string;
  readonly sweep: string;
  readonly release: string;
  readonly transcode: string;
}

export async function submitWork(cluster: SampleCluster, receiver: string): Promise<SampleRuns> {
  const file = (name: string): string => path.join(cluster.root, 'sample', name);
  const run = (name: string, ...params: string[]): Promise<string> =>
    cluster.skein(['run', file(name), '--detach', ...params.flatMap((param) => ['-p', param])]);
  cpSync(new URL('sample', import.meta.url), file(''), { recursive: true });

  const secret = randomUUID();
  for (const name of ['GITHUB_WEBHOOK_SECRET', 'DEPLOY_TOKEN', 'S3_ACCESS_KEY', 'SIGNING_KEY'])
    await cluster.skein(['secret', 'set', name], name.startsWith('GITHUB') ? secret : randomUUID());
  await cluster.skein(['notify', 'add', 'team-chat', receiver]);

  await cluster.skein(['trigger', 'add', file('report.yaml')]);
  for (let day = 1; day <= REPORT_DAYS; day++)
    await cluster.skein(['trigger', 'run', 'sales-report', '-p', `day=${day}`, '--detach']);

  const head = commit(file('app'), 'Store timestamps in UTC');
  await cluster.skein(['trigger', 'add', file('app/ci.yaml'), '--name', 'github-push']);
  const failed = await push(`${cluster.url}/hooks/github-push`, secret, head);
  const finishedSweep = await run('sweep.yaml', 'dataset=cifar10', 'epochs=8');
  const release = await run('release.yaml', 'version=2.4.0');

  for (const name of ['etl.yaml', 'backup.yaml', 'photos.yaml'])
    await cluster.skein(['trigger', 'add', file(name)]);
  for (const name of ['hourly-etl', 'nightly-backup', 'sync-photos'])
    await cluster.skein(['trigger', 'run', name, '--detach']);
  for (const [name, role] of Object.entries({ ada: 'admin', ci: 'runner', grafana: 'viewer' }))
    await cluster.skein(['token', 'create', name, '--role', role]);

  await cluster.skein(['cancel', await run('transcode.yaml', 'crf=18')]);
  const transcode = await run('transcode.yaml', 'crf=23');
  const sweep = await run('sweep.yaml', 'dataset=cifar100', 'epochs=30');
  writeFileSync(file('app/FIXED'), '');
  commit(file('app'), 'Fix time zone in expiry check');
  const ci = await run('app/ci.yaml');
  return { failed, ci, finishedSweep, sweep, release, transcode };
}

/** Commits all files and returns the ID of the commit. */
function commit(cwd: string, subject: string): string {
  const author = ['-c', 'user.name=Ada', '-c', 'user.email=ada@example.org'];
  execFileSync('git', ['-c', 'init.defaultBranch=main', 'init', '--quiet'], { cwd });
  execFileSync('git', ['add', '.'], { cwd });
  execFileSync('git', [...author, 'commit', '--quiet', '--no-gpg-sign', '-m', subject], { cwd });
  return execFileSync('git', ['rev-parse', 'HEAD'], { cwd, encoding: 'utf8' }).trim();
}

/** Delivers a push as GitHub does, and returns the ID of its run. */
async function push(url: string, secret: string, after: string): Promise<string> {
  const body = JSON.stringify({ ref: 'refs/heads/main', after });
  const signature = createHmac('sha256', secret).update(body).digest('hex');
  const response = await fetch(url, {
    method: 'POST',
    headers: { 'X-GitHub-Event': 'push', 'X-Hub-Signature-256': `sha256=${signature}` },
    body,
  });
  if (response.status !== 202) throw new Error(`${url}: ${await response.text()}`);
  return ((await response.json()) as { runId: string }).runId;
}
