/** New run, Triggers and Settings in a real browser, as an admin and as a viewer. */
import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import type { Page } from 'playwright-core';
import type { SecretListJson } from '../../../src/http/automation/secrets.ts';
import type {
  TriggerJson,
  TriggerListJson,
} from '../../../src/features/triggers/http/trigger-views.ts';
import type { CompiledTriggerJson } from '../../../src/features/triggers/http/triggers.ts';
import type { LoginLinkJson } from '../../../src/http/routes/session.ts';
import type { RunListJson } from '../../../src/http/views/run-lists.ts';
import type { ModuleJson } from '../../../src/http/views/runs.ts';
import { assertAccessible, assertFits, noBrowser, openAsVisitor } from '../support/browser.ts';
import { runCli } from '../support/cli.ts';
import { scenario } from '../support/scenario.ts';
import { until } from '../support/until.ts';

const weigh = `name: weigh
params:
  film: { type: file, description: What is weighed }
  times: { type: integer, min: 1, max: 3, default: 1 }
modules:
  weigh:
    inputs: { FILM: '\${{ params.film }}' }
    env: { TIMES: '\${{ params.times }}' }
    run: echo "size=$(wc -c < "$FILM" | tr -d ' ')" >> "$SKEIN_OUTPUT"; echo "times=$TIMES" >> "$SKEIN_OUTPUT"
  zip: { needs: [weigh], requires: { labels: [rocket] }, run: 'true' }
`;

const files = {
  'app/pipeline.yaml': `name: app
source: .
modules:
  list: { run: ./list.sh }
  python: { if: 'false', uses: './tasks.py#main' }
`,
  'app/list.sh':
    '#!/bin/sh\necho "files=$(find . -type f | LC_ALL=C sort | xargs)" >> "$SKEIN_OUTPUT"\n',
  'app/tasks.py': 'def main():\n    return {}\n',
  'app/.gitignore': '*.log\n',
  'app/.env': 'KEY=1',
  'app/.git/config': '',
  'app/src/main.c': '',
  'app/src/debug.log': 'ignored',
  'nightly.yaml': `name: nightly
on: { schedule: [{ cron: '30 3 29 2 *', timezone: UTC }], overlap: skip }
params: { target: { default: <b>nas</b> } }
modules:
  copy: { secrets: [NAS_KEY], run: sleep 600 }
`,
  'report.yaml': `name: report
on: { schedule: '30 3 29 2 *' }
params:
  host: { default: old }
  user: { default: old }
  url: { default: 'https://\${{ params.host }}' }
  template: { type: file, default: app/tasks.py }
modules: { send: { run: 'true' } }
`,
};

function click(page: Page, name: string): Promise<void> {
  return page.getByRole('button', { name, exact: true }).click();
}

scenario(
  'the web UI lets a user start runs, manage schedules and change settings',
  { skip: noBrowser },
  async (cluster, step) => {
    const node = await cluster.launch('n0');
    await cluster.ready();
    for (const [name, text] of Object.entries(files)) {
      mkdirSync(path.dirname(path.join(cluster.root, name)), { recursive: true });
      writeFileSync(path.join(cluster.root, name), text);
    }
    const { httpUrl } = await node.status();
    const { login } = (await node.ask('POST', '/api/v1/session:link')).body as LoginLinkJson;
    const { page, wrong } = await openAsVisitor(node, `/new#login=${login}`);
    const outputsOf = async (name: string, module: string): Promise<unknown> => {
      await page.waitForURL(/\/runs\//);
      const { runs } = await node.get<RunListJson>(`/api/v1/runs?name=${name}&consistency=strong`);
      assert.equal(runs.length, 1);
      const { values } = await until(`${module} has succeeded`, async () => {
        const found = await node.get<ModuleJson>(
          `/api/v1/runs/${runs[0]!.runId}/modules/${module}`,
        );
        return found.phase === 'succeeded' ? found : undefined;
      });
      return values;
    };
    const addTrigger = async (file: string, ...options: readonly string[]): Promise<void> => {
      const words = ['trigger', 'add', path.join(cluster.root, file), ...options];
      const added = await runCli(cluster, [...words, '--data-dir', node.dataDir]);
      assert.equal(added.code, 0, added.stderr);
    };
    /** Opens a trigger in the form, and replaces a text throughout its pipeline. */
    const edit = async (tab: string, name: string, from: string, to: string): Promise<void> => {
      await page.goto(`${httpUrl}/triggers?tab=${tab}&edit=${name}`);
      const text = page.getByRole('textbox', { name: 'Pipeline' });
      await text.fill((await text.inputValue()).replaceAll(from, to));
    };
    const save = async (noun: string, name: string): Promise<TriggerJson['params']> => {
      await click(page, `Save ${noun}`);
      await page.getByRole('link', { name: 'Edit' }).waitFor();
      return (await node.get<TriggerJson>(`/api/v1/triggers/${name}`)).params;
    };
    let token = '';

    await step(
      'a pipeline can be pasted or dropped, and a double click starts only one run',
      async () => {
        const text = page.getByRole('textbox', { name: 'Pipeline' });
        await text.fill('modules:\n  weigh: { rnu: "<b>wc</b>" }\n');
        await page.getByRole('button', { name: 'Line 2, column 12' }).waitFor();
        const dropped = await page.evaluateHandle(`(() => {
      const transfer = new DataTransfer();
      transfer.items.add(new File([${JSON.stringify(weigh)}], 'weigh.yaml'));
      return transfer;
    })()`);
        page.once('dialog', (question) => void question.accept());
        await text.dispatchEvent('drop', { dataTransfer: dropped });
        await page.getByText(/^zip.*requires label rocket, which no online node has/).waitFor();
        await page.getByRole('textbox', { name: 'times' }).fill('2');
        // The first connection breaks, and the upload continues.
        await page.route('**/blobs?upload=*', (route) => route.abort('connectionreset'), {
          times: 1,
        });
        await page
          .getByLabel('film')
          .setInputFiles({ name: 'film.mkv', mimeType: '', buffer: Buffer.alloc(300_000) });
        await page.getByText('film.mkv uploaded').waitFor();
        await assertAccessible(page);
        await page.getByRole('button', { name: 'Start' }).dblclick();
        assert.deepEqual(await outputsOf('weigh', 'weigh'), { size: '300000', times: '2' });
      },
    );

    await step('a directory is sent without .git and ignored files', async () => {
      await page.goto(`${httpUrl}/new`);
      await page.getByLabel('Open a directory').setInputFiles(path.join(cluster.root, 'app'));
      await page.getByText(/^5 files to send.*2 left out/).waitFor();
      await page.setViewportSize({ width: 390, height: 740 });
      await assertFits(page);
      await page.setViewportSize({ width: 1200, height: 740 });
      await click(page, 'Start');
      assert.deepEqual(await outputsOf('app', 'list'), {
        files: './.gitignore ./list.sh ./pipeline.yaml ./src/main.c ./tasks.py',
      });
    });

    await step('a secret is never shown, and a token only once', async () => {
      await page.goto(`${httpUrl}/settings`);
      await click(page, 'Add secret');
      await page.getByLabel('Name').fill('NAS_KEY');
      await page.getByLabel('Value').fill('correct horse');
      await click(page, 'Save secret');
      await page.getByRole('cell', { name: 'NAS_KEY', exact: true }).waitFor();
      await click(page, 'Create token');
      await page.getByLabel('Name').fill('wall');
      await click(page, 'Create');
      token = (await page.getByText(/^skein_/).textContent())!;
      await click(page, 'Done');
      await page.getByRole('cell', { name: 'View only' }).waitFor();
      assert.doesNotMatch(await page.content(), /skein_|correct horse/);
    });

    await step('adds a receiver, and shows why a test notification failed', async () => {
      const server = createServer((_request, response) => response.writeHead(502).end()).unref();
      await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
      await click(page, 'Add receiver');
      await page.getByLabel('Name').fill('ops');
      await page
        .getByLabel('Address')
        .fill(`http://127.0.0.1:${(server.address() as AddressInfo).port}/private`);
      await click(page, 'Add');
      await click(page, 'Send test to ops');
      await page.getByText(/The test to ops failed.*502/).waitFor();
      server.close();
      assert.doesNotMatch(await page.content(), /\/private/);
      await assertAccessible(page);
    });

    await step('runs and pauses a schedule, and shows why a run was skipped', async () => {
      await addTrigger('nightly.yaml');
      const { secrets } = await node.get<SecretListJson>('/api/v1/secrets');
      assert.deepEqual(secrets[0]!.usedBy, ['nightly']);
      await page.goto(`${httpUrl}/triggers`);
      await page.getByText('target=<b>nas</b>').first().waitFor();
      await click(page, 'Run now: nightly');
      await page.getByText(/^Started run/).waitFor();
      await click(page, 'Run now: nightly');
      await page.getByText(/^nightly started no run: run \w+ had not finished$/).waitFor();
      await page.getByRole('cell', { name: /^Run \w+ had not finished/ }).waitFor();
      await page.getByRole('switch').press('Space');
      await page.getByRole('cell', { name: /^Paused/ }).waitFor();
      await assertAccessible(page);
      await page.getByRole('switch').click();
      await page.getByRole('switch', { checked: true }).waitFor();
    });

    await step('a schedule is created from a directory, and an edit keeps its files', async () => {
      await page.getByRole('link', { name: 'New schedule' }).click();
      await page.getByLabel('Open a directory').setInputFiles(path.join(cluster.root, 'app'));
      await click(page, 'Weekdays at 07:00');
      await page.getByText('Next three').waitFor();
      await page.getByLabel('Name', { exact: true }).fill('nightly');
      await click(page, 'Save schedule');
      await page.getByText('nightly already exists').waitFor();
      await assertAccessible(page);
      await page.getByLabel('Name', { exact: true }).fill('listing');
      await click(page, 'Save schedule');
      await page.getByRole('link', { name: 'Edit' }).click();
      const text = page.getByRole('textbox', { name: 'Pipeline' });
      const stored = await text.inputValue();
      await text.fill(
        stored.replace('0 7 * * 1-5', '0 5 29 2 *').replace('name: app', 'name: edited'),
      );
      await click(page, 'Save schedule');
      await page.getByText('0 5 29 2 *', { exact: true }).waitFor();
      await click(page, 'Run now: listing');
      await page.locator('.occasions a').click();
      assert.deepEqual(await outputsOf('edited', 'list'), {
        files: './.gitignore ./list.sh ./pipeline.yaml ./src/main.c ./tasks.py',
      });
      await node.ask('DELETE', '/api/v1/triggers/listing');
    });

    await step('editing a schedule applies new defaults and keeps explicit values', async () => {
      await addTrigger('report.yaml', '-p', 'user=old');
      await edit('schedules', 'report', 'old', 'new');
      assert.partialDeepStrictEqual(await save('schedule', 'report'), {
        host: 'new',
        user: 'old',
        url: 'https://new',
        template: { name: 'tasks.py' },
      });
      await edit('schedules', 'report', 'new', 'newer');
      await click(page, 'Reset user');
      await assertAccessible(page);
      assert.partialDeepStrictEqual(await save('schedule', 'report'), {
        user: 'newer',
        url: 'https://newer',
      });
    });

    await step('of two simultaneous saves, the later one is refused', async () => {
      await edit('schedules', 'report', 'newer', 'late');
      await page.route('**/api/v1/triggers', async (route) => {
        if (route.request().method() === 'POST') await addTrigger('report.yaml');
        await route.continue();
      });
      await click(page, 'Save schedule');
      await page.getByText(/^The trigger report was changed by .* Copy your changes/).waitFor();
      await page.unrouteAll({ behavior: 'wait' });
      const { params } = await node.get<TriggerJson>('/api/v1/triggers/report');
      assert.equal(params['host'], 'old');
      await node.ask('DELETE', '/api/v1/triggers/report');
    });

    await step('warns that commits do not start a stored pipeline', async () => {
      await page.goto(`${httpUrl}/triggers?tab=other&new=1`);
      await page
        .getByRole('textbox', { name: 'Pipeline' })
        .fill('on: push\nmodules: { a: { run: date } }');
      await page.getByText('starts runs only in a followed repository').waitFor();
    });

    await step('editing a watched directory keeps the input file for manual runs', async () => {
      const on = `on: { files: { path: ${JSON.stringify(path.join(cluster.root, 'empty'))} } }`;
      const rest = 'params: { input: { type: file } }\nmodules: { read: { run: date } }';
      writeFileSync(path.join(cluster.root, 'sort.yaml'), `name: sort\n${on}\n${rest}`);
      await addTrigger('sort.yaml', '-p', `input=${path.join(cluster.root, 'report.yaml')}`);
      await edit('folders', 'sort', 'run: date', 'run: pwd');
      assert.partialDeepStrictEqual(await save('watched directory', 'sort'), {
        input: { name: 'report.yaml' },
      });
      await page.getByRole('link', { name: 'Edit' }).click();
      await click(page, 'Reset input');
      assert.deepEqual(await save('watched directory', 'sort'), {});
      await node.ask('DELETE', '/api/v1/triggers/sort');
    });

    await step(
      'creates a watched directory, and edits never overwrite concurrent changes',
      async () => {
        const folder = path.join(cluster.root, 'incoming');
        mkdirSync(folder);
        const pipeline = `name: scan
params: { input: { type: file } }
on: { files: { path: ${JSON.stringify(folder)}, settled: 1s, poll: 1s } }
modules: { read: { run: 'true' } }`;
        await page.goto(`${httpUrl}/triggers?tab=folders&new=1`);
        await page.getByRole('textbox', { name: 'Pipeline' }).fill(pipeline);
        await click(page, 'Save watched directory');
        await page.getByText('Watched by n0').waitFor();
        writeFileSync(path.join(folder, 'one.pdf'), 'scanned');
        await page.getByRole('cell', { name: /one\.pdf/ }).waitFor();
        await page.getByRole('button', { name: 'Run now: scan', disabled: true }).waitFor();
        await page.getByRole('link', { name: 'Edit' }).click();
        await page.getByText('Set for each run').waitFor();
        const changed = { pipeline: pipeline.replace("'true'", 'date') };
        const { body } = await node.ask('POST', '/api/v1/triggers:compile', changed);
        // An update may name the watching node, as an edit through another node does.
        const compiled = body as CompiledTriggerJson;
        const on = { ...compiled.on, files: { ...compiled.on!.files, node: 'another' } };
        const updated = await node.ask('POST', '/api/v1/triggers', {
          ...compiled,
          on,
          name: 'scan',
        });
        assert.match(JSON.stringify(updated.body), /"node":"another"/);
        await click(page, 'Save watched directory');
        await page.getByText(/^The trigger scan was changed by/).waitFor();
        await page.getByRole('link', { name: 'Cancel' }).click();
        await page.getByRole('link', { name: 'Schedules 1' }).click();
        await node.ask('DELETE', '/api/v1/triggers/scan');
      },
    );

    await step(
      'rejects a run that reuses the placeholder files of a trigger with a remote source',
      async () => {
        const modules = 'modules: { test: { run: make } }';
        const file = path.join(cluster.root, 'push.yaml');
        writeFileSync(
          file,
          `name: push\nsource: { git: 'https://127.0.0.1:1/app.git' }\n${modules}`,
        );
        await addTrigger('push.yaml');
        const submission = { pipeline: `source: .\n${modules}`, from: 'triggers/push' };
        const { body } = await node.ask('POST', '/api/v1/runs', submission);
        assert.match(JSON.stringify(body), /push fetches a remote `source`/);
        await node.ask('DELETE', '/api/v1/triggers/push');
      },
    );

    await step('a viewer’s controls are disabled, with the reason', async () => {
      const viewer = await openAsVisitor(node, '/schedules', 390);
      await viewer.page.getByLabel('Token').fill(token);
      await viewer.page.getByLabel('Token').press('Enter');
      const assertDisabled = async (...names: readonly string[]): Promise<void> => {
        for (const name of names) {
          const control = viewer.page.getByRole('button', { name, exact: true, disabled: true });
          assert.match((await control.getAttribute('title'))!, /^Requires the \w+ role/);
        }
        await assertFits(viewer.page);
      };
      await assertDisabled('New schedule', 'Run now: nightly', 'Remove nightly', 'Edit');
      assert.ok(await viewer.page.getByRole('switch').isDisabled());
      await viewer.page.goto(`${httpUrl}/settings`);
      await assertDisabled(
        'Add secret',
        'Create token',
        'Add receiver',
        'Send test to ops',
        'Remove ops',
      );
      await viewer.page.goto(`${httpUrl}/new`);
      await assertDisabled('Start', 'Load an example');
      await viewer.page.close();
    });

    await step('removing and revoking require confirmation', async () => {
      await click(page, 'Remove nightly');
      assert.equal((await node.get<TriggerListJson>('/api/v1/triggers')).count, 1);
      await click(page, 'Remove trigger');
      await page.getByText('No schedules yet').waitFor();
      await page.goto(`${httpUrl}/settings`);
      for (const [button, confirmation, empty] of [
        ['Remove NAS_KEY', 'Remove secret', 'No secrets yet'],
        ['Revoke wall', 'Revoke token', 'No tokens yet'],
        ['Remove ops', 'Remove receiver', 'No receivers yet'],
      ] as const) {
        await click(page, button);
        await click(page, confirmation);
        await page.getByText(empty).waitFor();
      }
      // The node knew nothing of the broken upload (404), and refused the second run and the
      // stale saves (409).
      assert.deepEqual(
        wrong.filter((text) => !/40[49]/.test(text)),
        [],
      );
      await page.close();
    });
  },
);
