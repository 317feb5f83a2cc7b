/** Builds the manual's site, and uses it in Chromium. */
import assert from 'node:assert/strict';
import { existsSync, globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import test, { type TestContext } from 'node:test';
import type { Page } from 'playwright-core';
import { sitePathOf } from '../../../site/addresses.ts';
import { buildSite, hasGenerator } from '../../../site/build.ts';
import { serveSite } from '../../../site/serve.ts';
import { pages, repository } from '../../docs/support/pages.ts';
import { sampleRepository } from '../../site/sample-repository.ts';
import { noBrowser, openAddress } from '../support/browser.ts';

const skip = noBrowser ?? (hasGenerator() ? undefined : 'VitePress is not installed');
const PHONE_WIDTH = 360;

/** Each question, with the pages or sections that answer it. */
const questions: Readonly<Record<string, RegExp>> = {
  'how do I retry a failed step': /^\/guides\/retries\.html#retry|#retry$/,
  'run a job every night': /^\/guides\/schedules\.html/,
  'add another computer to the cluster': /^\/start\/add-machines\.html/,
  'how do I use a GPU?': /^\/guides\/machines-and-gpus\.html#.*gpu/,
  'where do I store passwords':
    /^\/guides\/secrets-and-approvals\.html|^\/reference\/cli\/secret\./,
  'disk is full': /^\/cluster\/disk-space\.html|#the-disk-is-full$/,
  'delete old logs': /^\/cluster\/disk-space\.html/,
  'build on github push': /^\/guides\/ci\.html/,
  'run job in docker image': /^\/guides\/tools\.html/,
  'cache node_modules': /^\/guides\/(?:caching|monorepo)\.html/,
  'start automatically on boot': /^\/cluster\/service\.html/,
  'send an email when a run fails': /^\/guides\/notifications\.html/,
  'what happens if a machine crashes': /^\/behaviour\/failures\.html/,
  'pass files between modules': /^\/guides\/files-and-values\.html/,
  'run a step only on the main branch': /#run-a-step-only-on-the-main-branch$/,
  'prevent two deployments at once': /#prevent-two-deployments-at-once$/,
  'limit the memory of a node': /#limit-the-memory-that-a-node-offers$/,
  'resize all images in a folder': /^\/guides\/exec\.html#run-/,
  'make thumbnails for my photos': /^\/guides\/exec\.html#run-/,
  'rerun only the failed files': /#rerun-failed-files-or-resume-a-batch$/,
  'disk is filling up': /^\/cluster\/disk-space\.html|#the-disk-is-full$/,
  'rename a node': /#rename-a-node$/,
};

async function builtSite(t: TestContext, root: string): Promise<{ output: string; url: string }> {
  const output = sampleRepository(t, {});
  buildSite(root, output);
  const { server, url } = await serveSite(output);
  t.after(() => server.close().closeAllConnections());
  return { output, url };
}

/** Opens the search, and returns the addresses of the first three results. */
async function search(page: Page, question: string): Promise<string[]> {
  await page.getByRole('button', { name: 'Search' }).click();
  const results = page.locator('.VPLocalSearchBox a.result');
  await page.getByRole('searchbox').fill(question);
  await results.first().waitFor();
  const first = (await results.all()).slice(0, 3);
  return Promise.all(first.map(async (result) => (await result.getAttribute('href')) ?? ''));
}

test("the manual's site answers questions without the network", { skip }, async (t) => {
  const { output, url } = await builtSite(t, repository);
  const htmlOf = (file: string): string => readFileSync(path.join(output, file), 'utf8');

  for (const [question, answer] of Object.entries(questions))
    await t.test(`the first three results answer "${question}"`, async () => {
      const { page, wrong } = await openAddress(url);
      const found = await search(page, question);
      assert.ok(
        found.some((address) => answer.test(address)),
        found.join(' '),
      );
      assert.deepEqual(wrong, []);
      await page.close();
    });

  await t.test('every link and image of the built pages has a target', () => {
    const built = new Map(
      globSync('**/*.html', { cwd: output }).map((file) => [`/${file}`, htmlOf(file)]),
    );
    assert.ok(built.has('/project/index.html') && built.has('/project/CHANGELOG.html'));
    const broken = [...built].flatMap(([file, html]) =>
      Array.from(html.matchAll(/<(?:a|img) [^>]*?(?:href|src)="(?!\w+:)(.*?)"/g))
        .map(([, href = '']) => new URL(href, new URL(file, url)))
        .filter(({ pathname, hash }) => {
          const target = pathname.replace(/\/$/, '/index.html');
          if (hash === '') return !existsSync(path.join(output, target));
          return built.get(target)?.includes(` id="${decodeURI(hash.slice(1))}"`) !== true;
        })
        .map(({ pathname, hash }) => `${file} → ${pathname}${hash}`),
    );
    assert.deepEqual(broken, []);
  });

  await t.test('every page keeps its expressions', () => {
    const count = (text: string): number => text.split('${{').length - 1;
    const manual = pages.filter(({ file, text }) => file.startsWith('docs/') && count(text) > 0);
    assert.ok(manual.length > 10);
    for (const { file, text } of manual) {
      const html = htmlOf(sitePathOf(file).replace(/md$/, 'html'));
      const shown = /<main[^]*<\/main>/.exec(html)![0].replaceAll(/<[^>]*>/g, '');
      assert.equal(count(shown), count(text.replaceAll(/<!--.*?-->/g, '')), file);
    }
  });

  await t.test('pages with wide tables and code fit a phone, where search works too', async () => {
    for (const address of ['', 'project/', 'reference/errors.html', 'reference/cli/run.html']) {
      const { page, wrong } = await openAddress(url + address, PHONE_WIDTH);
      assert.equal(await page.evaluate('document.documentElement.scrollWidth'), PHONE_WIDTH);
      assert.equal((await search(page, 'timeout')).length, 3);
      assert.deepEqual(wrong, []);
      await page.close();
    }
  });
});

test('expressions, braces and placeholders stay as written', { skip }, async (t) => {
  const samples = ['${{ params.a }}', '{{ 1 + 1 }}', '{}', '{.}', '<name>', '<script>', 'a:x:b'];
  const blocks = samples.map(
    (sample) =>
      `## Use ${sample}\n\n${sample}\n\n<!-- hidden --flag -->\n- \`${sample}\`\n\n| Head |\n|---|\n| ${sample} |\n\n\`\`\`yaml\n${sample}\n\`\`\``,
  );
  const root = sampleRepository(t, {
    'docs/README.md': `# Manual\n\n${blocks.join('\n\n')}\n\nRead [the code](../a.ts).`,
    'a.ts': '',
  });
  const { page, wrong } = await openAddress((await builtSite(t, root)).url);
  // The search opens only once Vue has taken over the page.
  await page.getByRole('button', { name: 'Search' }).click();
  await page.getByRole('searchbox').waitFor();
  const textsOf = async (selector: string): Promise<string[]> =>
    (await page.locator(`main ${selector}`).allTextContents())
      .map((text) => text.replace('\u200b', '').trim())
      .filter((text) => text !== '');
  assert.deepEqual(
    await textsOf('h2'),
    samples.map((sample) => `Use ${sample}`),
  );
  assert.deepEqual(await textsOf('p'), [...samples, 'Read the code.']);
  for (const selector of ['li code', 'td', 'pre'])
    assert.deepEqual(await textsOf(selector), samples);
  assert.deepEqual(await textsOf('p a'), []);
  assert.deepEqual(wrong, []);
  await page.close();
});
