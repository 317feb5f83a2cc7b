/** Makes a module's expressions test TRUE and FALSE as booleans, and refuses misread cells. */
import { conversionText } from '../../../core/cell/spec/lists/cell-conversions.ts';
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';
import { SkeinError } from '../../../errors.ts';
import type { Rename, ReferenceSite } from '../../expressions/renaming.ts';
import { WHOLE_ITEM } from '../../expressions/syntax.ts';
import { withStepNames } from '../../fields/module/action/steps-action.ts';
import type { CompileContext } from '../../fields/module/field.ts';
import { renamedNode } from '../../fields/module/items/item-requires.ts';
import type { PipelineModule } from '../../model.ts';
import { rewrittenModule } from '../../reusable/rewrite-module.ts';
import { quote } from '../../text/problems.ts';
import { cellUses, type CellUse } from './cell-uses.ts';
import { judgeUse } from './judge-use.ts';
import { moduleTable, type ModuleTable } from './module-table.ts';
import { rowCheck, type RowExpression } from './misread-cells.ts';

export interface ConversionOptions {
  readonly warn: ((warning: string) => void) | undefined;
  /** Whether the run is compiled for a trigger, which supplies the missing parameters later. */
  readonly isRegistration: boolean;
}

/** @throws SkeinError PIPELINE_INVALID */
export function withConvertedCells(
  module: PipelineModule,
  context: CompileContext,
  { warn, isRegistration }: ConversionOptions,
): PipelineModule {
  const table = moduleTable(module, context, isRegistration ? Object.keys(context.standIns) : []);
  if (table === undefined) return module;
  const warnings = new Set<string>();
  const converted = rewritten(module, converter(module.name, table, context, warnings));
  refuseMisreadCells(converted, table, context);
  for (const warning of warnings) warn?.(warning);
  return converted;
}

/** @throws SkeinError PIPELINE_INVALID */
function refuseMisreadCells(
  module: PipelineModule,
  { rows, typeOfColumn }: ModuleTable,
  { params, groupedTables }: CompileContext,
): void {
  const expressions = new Map<string, RowExpression>();
  rewritten(module, (context, _path, _rest, site) => {
    if (context !== 'item' || site === undefined) return undefined;
    const { expression: text, isInTemplate } = site;
    expressions.set(`${isInTemplate} ${text}`, { text, isCondition: !isInTemplate });
    return undefined;
  });
  const check = rowCheck(
    [...expressions.values()],
    { params, typeOfColumn },
    module.condition ?? undefined,
  );
  for (const row of groupedTables.get(module.name)?.values ?? rows) {
    const misread = check(row);
    if (misread !== undefined)
      throw new SkeinError('PIPELINE_INVALID', `module ${quote(module.name)}: ${misread}`);
  }
}

/** @param warnings Receives the warnings. */
function converter(
  module: string,
  { typeOfColumn, textsOf }: ModuleTable,
  { params }: CompileContext,
  warnings: Set<string>,
): Rename {
  const usesByExpression = new Map<string, readonly CellUse[]>();
  const usesAround = ({ expression, isInTemplate }: ReferenceSite): readonly CellUse[] =>
    getOrCreate(usesByExpression, `${isInTemplate} ${expression}`, () =>
      cellUses(expression, !isInTemplate, { params, typeOfColumn }),
    );
  return (context, path, rest = '', site) => {
    if (context !== 'item' || site === undefined) return undefined;
    const uses = usesAround(site);
    const use = uses.find(({ start }) => start === site.start);
    if (use === undefined) return undefined;
    const { column, role } = use;
    const subject = `module ${quote(module)}: column ${quote(column)}`;
    const type = typeOfColumn(column);
    if (type === 'boolean' && role.type === 'text')
      throw new SkeinError(
        'PIPELINE_INVALID',
        `${subject} is a \`boolean\`, but is compared with text; compare it with true or false, without quotes, or test for an empty cell with \`equals(item.NAME, null)\``,
      );
    const isText = type === undefined || type === 'string';
    const isWholeRow = column === WHOLE_ITEM;
    if (!isText || isWholeRow || role.type === 'value') return undefined;
    const isDeclared = type !== undefined;
    const texts = textsOf(column);
    const isPassedOn = site.isInTemplate && passesOn(uses, column);
    const { words, warning } = judgeUse(use, { isDeclared, isPassedOn, texts });
    if (warning !== undefined) warnings.add(`${subject} ${warning}`);
    if (words.length === 0) return undefined;
    // The path ends before the index of `item[params.NAME]`.
    const restLength = path.length === 0 ? rest.indexOf(']') + 1 : 0;
    const end = site.expression.length - rest.length + restLength;
    const reference = site.expression.slice(site.start, end);
    const isPending = texts === undefined;
    const text = conversionText(reference, column, words, isPending);
    return { text, parts: path.length, restLength };
  };
}

function passesOn(uses: readonly CellUse[], name: string): boolean {
  return uses.some(({ column, role }) => column === name && role.type === 'value');
}

/** The names of steps and the reason for a skip keep quoting what the user wrote. */
function rewritten(module: PipelineModule, rename: Rename): PipelineModule {
  const { action, condition, writtenCondition, foreach } = module;
  const named = action.type === 'steps' ? { ...module, action: withStepNames(action) } : module;
  return {
    ...rewrittenModule(named, rename),
    ...(condition !== null && { writtenCondition: writtenCondition ?? condition }),
    foreach: foreach && {
      ...foreach,
      requires: foreach.requires && renamedNode(foreach.requires, rename),
    },
  };
}
