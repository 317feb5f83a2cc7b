/** A form of the web UI submits what it shows, and loses no typed work without a question. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import type { RunJson } from '../../../src/http/views/runs.ts';
import { assertAccessible, noBrowser, openAsVisitor, openPage } from '../support/browser.ts';
import { scenario } from '../support/scenario.ts';

const pipelineOf = (name: string, rate: string): string => `name: ${name}
params:
  rate: { type: number, default: ${rate} }
  data: { type: file, required: false }
  dry: { type: boolean, required: true }
modules:
  show:
    run: test \${{ params.rate }} != 16
`;

const FILE = { name: 'data.csv', mimeType: 'text/csv', buffer: Buffer.from('a,b') };

scenario(
  'the forms of the web UI',
  { size: 1, shared: true, skip: noBrowser },
  async (cluster, step) => {
    const node = cluster.node('n0');
    const { page, wrong } = await openPage(node, '/new');
    const { origin } = new URL(page.url());
    const button = (name: string) => page.getByRole('button', { name, exact: true });
    const link = (name: string) => page.getByRole('link', { name, exact: true }).first();
    const editor = page.getByRole('textbox', { name: 'Pipeline', exact: true });
    const rate = page.getByRole('textbox', { name: 'rate' });
    const questions: string[] = [];
    page.on('dialog', (dialog) => {
      questions.push(dialog.message());
      void (dialog.type() === 'beforeunload' ? dialog.accept() : dialog.dismiss());
    });
    const start = async (): Promise<RunJson> => {
      await button('Start').click();
      await page.waitForURL(/\/runs\//);
      return cluster.final(page.url().split('/').at(-1)!);
    };
    const paste = async (text: string): Promise<void> => {
      await link('Overview').click();
      await link('New run').click();
      await editor.fill(text);
    };

    await step('a mistyped number is an error at its field', async () => {
      await editor.fill(pipelineOf('tune', '4'));
      for (const [text, error] of [
        ['1e-', '1e- is not a number.'],
        ['10-20', '10-20 is not a number.'],
        ['0,01', 'Write the number without commas'],
      ] as const) {
        await rate.fill('');
        await rate.pressSequentially(text);
        await page.getByRole('alert').getByText(error).waitFor();
        assert.ok(await button('Start').isDisabled());
      }
      await assertAccessible(page);
      await rate.fill('3.10');
    });

    await step('a failed upload blocks the start until its file is removed', async () => {
      await page.route(/\/api\/v1\/(?:blobs|uploads)/, (route) =>
        route.fulfill({ status: 400, json: { status: 400, detail: 'the disk is full' } }),
      );
      await page.locator('#param-data').setInputFiles(FILE);
      await page.getByText('Correct data first').waitFor();
      assert.ok(await button('Start').isDisabled());
      await page.unrouteAll();
      await button('Remove data').click();
      await page.getByText('Correct data first').waitFor({ state: 'detached' });
      wrong.length = 0;
    });

    await step(
      'a required switch that looks off is false, and a number keeps its spelling',
      async () => {
        await page.locator('#param-data').setInputFiles(FILE);
        await page.getByText('data.csv uploaded').waitFor();
        assert.equal((await start()).params['dry'], false);
        await page.locator('.run-head').getByText('rate=3.10').waitFor();
      },
    );

    await step('another pipeline starts with its own defaults', async () => {
      await paste(pipelineOf('other', '8'));
      const { params } = await start();
      assert.deepEqual([params['rate'], params['data'] ?? null], [8, null]);
    });

    await step('the history shows what has changed since the run before', async () => {
      await paste(pipelineOf('other', '8'));
      await rate.fill('16');
      await start();
      await paste(`${pipelineOf('other', '16')}# edited\n`);
      await start();
      await page.goto(`${origin}/pipelines/other`);
      const rows = page.getByRole('table', { name: 'Runs' }).locator('.of-params');
      await rows.nth(2).waitFor();
      const [edited, changed] = await rows.allInnerTexts();
      assert.match(edited!, /^Pipeline changed/);
      assert.equal(changed, 'rate=8 → 16');
      await assertAccessible(page);
    });

    await step(
      'the failure of a pipeline without a name outlasts the success of another',
      async () => {
        for (const text of [
          'modules:\n  fetch: { run: exit 1 }',
          'modules:\n  greet: { run: echo }',
        ]) {
          await paste(text);
          await start();
        }
        await link('Overview').click();
        await page.getByRole('list', { name: 'Recently finished' }).getByText('greet').waitFor();
        await page
          .getByRole('list', { name: 'Needs attention' })
          .getByRole('link', { name: /^fetch/ })
          .waitFor();
      },
    );

    await step('a secret is stored without its final newline', async () => {
      await page.keyboard.press('/');
      await page.getByRole('combobox').fill('secret');
      await page.getByRole('option', { name: /^Secrets/ }).click();
      await button('Add secret').click();
      await page.getByLabel('Name').fill('PASTED');
      await page.getByLabel('Value').fill('correct horse\n');
      await page.mouse.click(2, 2);
      assert.equal(questions.pop(), 'Discard what you have entered?');
      await button('Save secret').click();
      await page.getByText('Saved PASTED').waitFor();
      const digest = createHash('sha256').update('correct horse').digest('hex');
      await paste(
        `modules:\n  check:\n    secrets: [PASTED]\n    run: printf %s "$PASTED" | sha256sum | grep ${digest}`,
      );
      assert.equal((await start()).phase, 'succeeded');
    });

    await step(
      'an edited schedule is not lost without a question, and its times name their zone',
      async () => {
        await page.goto(`${origin}/triggers?tab=schedules&new=1`);
        const text = `name: far\non: { schedule: [{ cron: 0 3 1 1 *, timezone: Asia/Kathmandu }] }\nmodules: { a: { run: echo } }`;
        await editor.fill(text);
        await button('Save schedule').click();
        await page.locator('.next-run', { hasText: /\d [A-Z]{2,}/ }).waitFor();
        await link('Edit').click();
        await editor.fill(`${text}\n# edited`);
        await link('Runs').click();
        assert.equal(questions.pop(), 'Discard your changes to this trigger?');
        assert.match(await editor.inputValue(), /edited/);
        await page.goto(`${origin}/settings`);
        await node.ask('DELETE', '/api/v1/triggers/far');
      },
    );

    let token = '';
    await step('a new token is not closed by accident, and the focus returns', async () => {
      await button('Create token').click();
      await page.getByLabel('Name').fill('phone');
      await button('Create').click();
      token = await page.locator('dialog .snippet').innerText();
      await page.mouse.click(2, 2);
      assert.match(questions.pop()!, /^Close without copying/);
      await button('Done').click();
      await page.locator('button:focus', { hasText: 'Create token' }).waitFor();
    });

    await step('a viewer on a phone is told why a button is disabled, and logs out', async () => {
      const { page: phone } = await openAsVisitor(node, '/machines', 390);
      await phone.getByLabel('Token').fill(token);
      await phone.getByLabel('Token').press('Enter');
      await phone.getByRole('button', { name: 'Drain', disabled: true }).click({ force: true });
      await phone.getByText('Requires the admin role').waitFor();
      await phone.getByRole('button', { name: 'Dismiss' }).click();
      await phone.getByRole('button', { name: 'More' }).click();
      await phone.getByRole('button', { name: 'Log out' }).click();
      await phone.getByText('Log in to Skein').waitFor();
      assert.deepEqual(await phone.context().cookies(), []);
      await phone.close();
    });
    assert.deepEqual(wrong, []);
    await page.close();
  },
);
