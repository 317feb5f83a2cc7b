/**
 * `skein pipeline validate|plan|graph|import|schema`: commands for pipeline files that need no
 * running node.
 */
import { formatCount } from '../../core/text/count.ts';
import type { TablePreview } from '../../pipeline/tables/read/table.ts';
import { line } from '../io.ts';
import { printData } from '../output/output.ts';
import { previewLines } from '../output/table-preview.ts';
import { importCommand } from './pipeline-import.ts';
import { plan } from './pipeline-plan.ts';
import { compileFile, PIPELINE_ARGUMENT } from './run.ts';
import { defineCommand } from '../command.ts';
import { compileOptions } from '../options.ts';

const validate = defineCommand({
  usage: 'validate <file>',
  summary: 'Check a pipeline and list its problems by line',
  arguments: { file: PIPELINE_ARGUMENT },
  examples: [
    ['Validate a pipeline', 'skein pipeline validate pipeline.yaml'],
    [
      'Show the first rows of a table',
      'skein pipeline validate pipeline.yaml -p samples=sheet.xlsx',
    ],
  ],
  options: compileOptions,
  async run({ io, flags }, file) {
    const tables: TablePreview[] = [];
    const [{ checkSize }, spec] = await Promise.all([
      import('../../io/submissions/check-size.ts'),
      compileFile(io, file, flags, (table) => void tables.push(table)),
    ]);
    checkSize(spec);
    line(
      io.stdout,
      `${file} is valid: ${spec.name}, ${formatCount(spec.modules.length, 'module')}`,
    );
    for (const text of tables.flatMap(previewLines)) line(io.stdout, text);
  },
});

const graph = defineCommand({
  usage: 'graph <file>',
  summary: "Print a pipeline's dependency graph (DAG)",
  arguments: { file: PIPELINE_ARGUMENT },
  examples: [
    ['Print the graph as text', 'skein pipeline graph pipeline.yaml'],
    [
      'Render the graph with Graphviz',
      'skein pipeline graph pipeline.yaml --format dot | dot -Tsvg -o graph.svg',
    ],
  ],
  options: {
    '--format <format>': {
      help: 'Set the graph format',
      choices: ['mermaid', 'dot', 'json', 'text'],
      default: 'text',
    },
    ...compileOptions,
  },
  async run({ io, flags }, file) {
    const [{ formatGraph }, spec] = await Promise.all([
      import('../../pipeline/print/graph.ts'),
      compileFile(io, file, flags),
    ]);
    const graph = formatGraph(spec, flags.format);
    if (flags.format === 'json') io.stdout.writeEncoded(`${graph}\n`);
    else line(io.stdout, graph);
  },
});

const schema = defineCommand({
  usage: 'schema',
  summary: 'Print the JSON Schema of pipeline files',
  examples: [
    ['Save the schema for completion in an editor', 'skein pipeline schema > pipeline.schema.json'],
  ],
  async run({ io }) {
    const { pipelineSchema } = await import('../../pipeline/print/schema.ts');
    printData(io, 'json', pipelineSchema());
  },
});

export const pipelineCommand = defineCommand({
  usage: 'pipeline',
  summary: 'Validate, plan, graph and import pipeline files',
  details: ['These commands need no running node, except for `skein pipeline plan --cluster`.'],
  subcommands: [validate, plan, graph, importCommand, schema],
});
