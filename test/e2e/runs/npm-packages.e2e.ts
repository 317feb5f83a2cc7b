/** Compares popular packages that cannot be bundled with local calls, on nodes that lack the project. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import fs from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { BlobListJson } from '../../../src/http/views/blobs.ts';
import type { AcceptedJson } from '../../../src/http/views/runs.ts';
import { runCli } from '../support/cli.ts';
import { scenario } from '../support/scenario.ts';
import { until } from '../support/until.ts';

const INSTALLED = process.env['TEST_NPM_PACKAGES'];
const skip = INSTALLED === undefined ? 'needs TEST_NPM_PACKAGES' : undefined;

/** For each package, what is imported and the body of a function that uses it. */
const CALLS: Readonly<Record<string, readonly [imported: string, body: string]>> = {
  sharp: [
    'sharp',
    `const create = { width: 8, height: 8, channels: 3, background: 'teal' };
    return (await sharp({ create }).resize(4).png().toBuffer()).toString('hex');`,
  ],
  bcrypt: ['bcrypt', "return bcrypt.hash('secret', '$2b$04$abcdefghijklmnopqrstuu');"],
  'better-sqlite3': [
    'Database',
    "return new Database(':memory:').prepare('select sqlite_version() as version').get();",
  ],
  tiktoken: ['{ get_encoding }', "return [...get_encoding('gpt2').encode('hello, world')];"],
  'sql.js': ['start', "return new (await start()).Database().exec('select 6 * 7');"],
  pdfkit: ['Document', "return new Document().font('Times-Roman').widthOfString('Invoice');"],
  jsdom: [
    '{ JSDOM }',
    `const { window } = new JSDOM('<li>one');
    return window.getComputedStyle(window.document.querySelector('li')).display;`,
  ],
  'playwright-core': ['{ chromium, devices }', "return [chromium.name(), devices['Pixel 5']];"],
  knex: [
    'knex',
    `const db = knex({ client: 'better-sqlite3', connection: { filename: ':memory:' }, useNullAsDefault: true });
    return db.raw('select 1 + 1 as two').finally(() => db.destroy());`,
  ],
  '@opentelemetry/api': [
    "{ PubSub } from '@google-cloud/pubsub'; import { trace }",
    `// The function and its other package must share one instance.
    const own = process.getBuiltinModule('module').createRequire(import.meta.url);
    const loaded = Object.values(own.cache).filter((each) => each.exports?.trace === trace);
    return [typeof PubSub, trace.getTracer('shop').startSpan('order').isRecording(), loaded.length > 0];`,
  ],
  '@prisma/client': [
    '{ PrismaClient }',
    `const db = new (process.getBuiltinModule('node:sqlite').DatabaseSync)(':memory:');
    db.exec("create table Town (id integer, name text); insert into Town values (1, 'Ulm'), (2, 'Lindau')");
    const queryRaw = async ({ sql, args }) => ({
      columnNames: ['id', 'name'],
      columnTypes: [0, 7],
      rows: db.prepare(sql).all(...args).map(Object.values),
    });
    const names = { provider: 'sqlite', adapterName: 'test' };
    const adapter = { ...names, connect: async () => ({ ...names, queryRaw, executeRaw() {}, startTransaction() {}, dispose() {} }) };
    return new PrismaClient({ adapter }).town.findMany({ where: { name: 'Lindau' } });`,
  ],
};

/** Writes a file for each package, and returns the results of calling them here. */
async function writeProject(project: string): Promise<unknown[]> {
  const files = Object.entries(CALLS).map(([name, [imported, body]]) => {
    const text = `import ${imported} from '${name}';
      async function call() { ${body} }
      export default async () => ({ result: await call() });`;
    const file = `./${name.replace('/', '-')}.mts`;
    fs.writeFileSync(join(project, file), text);
    return file;
  });
  const modules = Object.fromEntries(files.map((uses, at) => [`call${at}`, { uses }]));
  fs.writeFileSync(join(project, 'pipeline.yaml'), JSON.stringify({ modules }));
  const script = `Promise.all(${JSON.stringify(files)}.map(async (file) => (await import(file)).default()))
    .then((results) => console.log(JSON.stringify(results)));`;
  const { stdout } = await promisify(execFile)(process.execPath, ['-e', script], { cwd: project });
  return JSON.parse(stdout) as unknown[];
}

scenario('real npm packages give their local results', { skip }, async (cluster, step) => {
  const cli = async (node: string, ...args: string[]) => {
    const result = await runCli(cluster, [...args, '--data-dir', cluster.dataDir(node)]);
    assert.equal(result.code, 0, result.stdout + result.stderr);
    return result;
  };
  const submit = async (...args: string[]) => {
    const { stdout, stderr } = await cli('n0', 'run', ...args, '--detach', '-o', 'json');
    return { runId: (JSON.parse(stdout) as AcceptedJson).runId, stderr };
  };
  const resultsOf = async (node: string, runId: string): Promise<unknown[]> => {
    const { moduleList } = await cluster.final(runId, cluster.node(node));
    return moduleList.map(({ error, values }) => error ?? values);
  };
  const largeBlobs = async (): Promise<Set<string>> => {
    const { blobs } = await cluster.node('n0').get<BlobListJson>('/api/v1/blobs');
    return new Set(blobs.filter(({ size }) => size > 100_000).map(({ cid }) => cid));
  };
  await cluster.launch('n0', { bootstrap: [], args: ['--slots', '0'] });
  await until('the first node', () => cluster.node('n0').event('leader-elected'));
  await cluster.launch('n1', { args: ['--no-vote'] });
  await cluster.ready();
  const backup = join(cluster.root, 'cluster.backup');
  let saved = { runId: '', local: [] as unknown[] };

  for (const manager of ['npm', 'pnpm'])
    await step(`the packages work when ${manager} has installed them`, async () => {
      const project = join(cluster.root, manager);
      fs.cpSync(join(INSTALLED!, manager), project, { recursive: true, verbatimSymlinks: true });
      const local = await writeProject(project);
      await cli('n0', 'queue', 'pause');
      const { runId, stderr } = await submit(project);
      assert.deepEqual(
        stderr.match(/^Nodes that can load .*/gm),
        ['sharp', 'bcrypt', 'better-sqlite3', 'knex'].map(
          (name) => `Nodes that can load ${name}: n1`,
        ),
      );
      if (manager === 'npm') {
        await cli('n0', 'backup', backup);
        saved = { runId, local };
        const before = await largeBlobs();
        fs.appendFileSync(join(project, 'sharp.mts'), 'export const edited = true;');
        await submit(project, '--only', 'call0');
        assert.deepEqual(await largeBlobs(), before, 'an edit uploads no package again');
      }
      fs.rmSync(project, { recursive: true });
      await cli('n0', 'queue', 'resume');
      assert.deepEqual(await resultsOf('n0', runId), local);
    });

  await step('they work after a backup and restore', async () => {
    await cluster.kill(...cluster.alive);
    await cli('n2', 'restore', backup);
    await cluster.ready([await cluster.launch('n2', { bootstrap: [] })]);
    await cli('n2', 'queue', 'resume');
    assert.deepEqual(await resultsOf('n2', saved.runId), saved.local);
  });
});
