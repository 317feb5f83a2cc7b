/**
 * The runs of the `voter` benchmark. They are compiled from pipeline files as by `skein run`, but a
 * registered function stands in for each command, because the shells would take most of the time.
 */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import type { Json, RunSpec } from '../src/core/cell/spec/types.ts';
import type { AcceptedJson } from '../src/http/views/runs.ts';
import { compileRun } from '../src/pipeline/compile/compile.ts';
import { withOrigin } from '../src/pipeline/compile/origin.ts';
import { loadPipeline } from '../src/pipeline/load.ts';
import type { ModuleFunction } from '../src/ports/module-function.ts';
import type { NodeApi } from '../src/runtime/api.ts';
import type { TestNode } from '../test/e2e/support/test-node.ts';

const RUNS_AT_ONCE = 64;
/** Of every this many runs, one is submitted through the voter. */
const THROUGH_VOTER_EVERY = 10;
export const ANSWER_MS = 600_000;

const REPORT = `# Builds the report of one customer from yesterday's orders.
name: customer-report
params:
  customer: { description: The account to report on }
  region: { default: eu-west, enum: [eu-west, us-east] }
env:
  WAREHOUSE: warehouse.example.com
  CUSTOMER: \${{ params.customer }}
  REGION: \${{ params.region }}
modules:
  extract:
    description: Copy the orders to the staging schema
    timeout: 1h
    run: |
      table="staging.orders_$CUSTOMER"
      psql -h "$WAREHOUSE" -v table="$table" -v region="$REGION" -f /opt/reports/extract.sql
      echo "table=$table" >> "$SKEIN_OUTPUT"
      echo "orders=$(psql -h "$WAREHOUSE" -Atc "select count(*) from $table")" >> "$SKEIN_OUTPUT"
  transform:
    description: Remove duplicates and add up the orders
    needs: [extract]
    run: |
      total=$(/opt/reports/transform --deduplicate --customer "$CUSTOMER")
      echo "total=$total" >> "$SKEIN_OUTPUT"
  report:
    description: Render and upload the report
    needs: [transform]
    run: |
      /opt/reports/render --customer "$CUSTOMER" --out report.pdf
      curl -fsS -T report.pdf "https://reports.example.com/$REGION/$CUSTOMER"
      echo "url=https://reports.example.com/$REGION/$CUSTOMER" >> "$SKEIN_OUTPUT"
`;

const SWEEP = `name: sweep
params:
  count: { type: integer }
modules:
  list:
    run: /opt/sweep/list
  simulate:
    needs: [list]
    foreach: \${{ needs.list.outputs.seeds }}
    run: /opt/sweep/simulate
  gather:
    needs: [simulate]
    run: /opt/sweep/gather
`;

/** The stand-in for each module, by its name. */
export const voterFunctions: Readonly<Record<string, ModuleFunction>> = {
  extract: ({ params: { customer, region }, log }) => {
    log('reading the orders of', customer, 'in', region);
    return { orders: 112, table: `staging.orders_${customer as string}` };
  },
  transform: ({ needs, log }) => {
    log('checked the orders in', needs['extract']!.outputs['table'], 'and found no duplicates');
    return { total: 2238.88 };
  },
  report: ({ params: { customer, region }, log }) => {
    log('uploaded the report of', customer);
    return { url: `https://reports.example.com/${region as string}/${customer as string}` };
  },
  list: ({ params }) => ({ seeds: Array.from({ length: Number(params['count']) }, (_, at) => at) }),
  simulate: ({ item }) => ({ score: Number(item) / 7 }),
  gather: ({ needs }) => ({ count: (needs['simulate']!.outputs['score'] as Json[]).length }),
};

/** Completes runs of three modules, each with a log line and output values. */
export async function completeReports(api: NodeApi, voter: TestNode, runs: number): Promise<void> {
  const first = await compile(REPORT, { customer: 'customer' });
  let next = 0;
  const lane = async (): Promise<void> => {
    for (let index = next++; index < runs; index = next++) {
      const spec = { ...first, params: { ...first.params, customer: `customer-${index}` } };
      const { runId } =
        index % THROUGH_VOTER_EVERY === 0 ? await submitTo(voter, spec) : await api.submit(spec);
      await succeed(api, runId);
    }
  };
  await Promise.all(Array.from({ length: RUNS_AT_ONCE }, lane));
}

/** Completes a `foreach` whose values one module gathers, and returns the ID of its run. */
export async function completeSweep(api: NodeApi, items: number): Promise<string> {
  const { runId } = await api.submit(await compile(SWEEP, { count: items }));
  await succeed(api, runId);
  return runId;
}

async function compile(text: string, params: Record<string, Json>): Promise<RunSpec> {
  const pipeline = await loadPipeline({ text, file: 'skein.yaml', directory: null });
  const spec = await withOrigin(await compileRun(pipeline, params), pipeline, params, undefined);
  const modules = spec.modules.map((module) => ({
    ...module,
    action: { type: 'registered', function: module.name } as const,
  }));
  return { ...spec, modules };
}

async function submitTo(node: TestNode, spec: RunSpec): Promise<AcceptedJson> {
  const headers = { 'idempotency-key': randomUUID() };
  const post = () => node.ask('POST', '/api/v1/runs', { spec }, headers, ANSWER_MS);
  let answer = await post();
  // A busy host can be without a leader for a while.
  while (answer.status === 503) answer = await post();
  assert.ok(answer.status < 300, JSON.stringify(answer.body));
  return answer.body as AcceptedJson;
}

async function succeed(api: NodeApi, runId: string): Promise<void> {
  const { phase, reason } = await api.wait(runId);
  assert.equal(phase, 'succeeded', reason);
}
