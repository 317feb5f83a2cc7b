/**
 * Inlines the helper that the bundler's option `keepNames` calls. Programs send a function's text to
 * a worker or a browser, where that helper does not exist.
 */
import type { AnyNode, Comment, Identifier, Program } from 'acorn';

/** Does the work of the helper. */
const SET_NAME = '((f, value) => Object.defineProperty(f, "name", { value, configurable: true }))';
/** The bundler adds a number if the code uses the name for a global variable. */
const HELPER_NAME = /^__name\d*$/;
/** The kinds of syntax whose text a program can get from `toString`. */
const HAS_TEXT = /Function|^Class(?:Declaration|Expression)$/;
/** The bundler's helpers that wrap a whole module in a function. */
const MODULE_WRAPPERS = new Set(['__commonJS', '__esm']);
/** The comment with which the bundler introduces the runtime of tasks, which sends no text. */
const TASK_RUNTIME_TITLE = ' skein:tasks';

interface HelperCall {
  readonly callee: Identifier;
  /** Whether the call is part of a function or class that the user or a package has written. */
  readonly isInText: boolean;
}

/** No line number changes, so the source map stays valid. */
export async function withoutNameHelper(code: string): Promise<string> {
  if (!code.includes('__name')) return code;
  const { parse } = await import('acorn');
  const comments: Comment[] = [];
  let program: Program;
  try {
    program = parse(code, { ecmaVersion: 'latest', sourceType: 'module', onComment: comments });
  } catch {
    // The node reports a syntax error, with the position in the user's file.
    return code;
  }
  const titles = comments.filter(({ type, start }) => type === 'Line' && code[start - 1] === '\n');
  const runtime = titles.flatMap(({ value, start }, at) =>
    value === TASK_RUNTIME_TITLE ? { start, end: titles[at + 1]?.start ?? code.length } : [],
  );
  const pieces: string[] = [];
  let copied = 0;
  for (const { callee, isInText } of helperCalls(program)) {
    const isRuntime = runtime.some(({ start, end }) => start < callee.start && callee.start < end);
    if (!isInText || isRuntime) continue;
    pieces.push(code.slice(copied, callee.start), SET_NAME);
    copied = callee.end;
  }
  return pieces.join('') + code.slice(copied);
}

/** Returns the calls in the order of the text. The bundler lets no variable hide its helper. */
function helperCalls(program: Program): HelperCall[] {
  // The bundler declares its helpers before all other code, which may have a copy of its own.
  const helper = program.body
    .flatMap((statement) =>
      statement.type === 'VariableDeclaration' ? statement.declarations : [],
    )
    .flatMap(({ id }) => (id.type === 'Identifier' ? id.name : []))
    .find((name) => HELPER_NAME.test(name));
  const calls: HelperCall[] = [];
  // A wrapper's function does not count, so its call starts one level lower.
  const pending: [node: AnyNode, functionDepth: number][] = [[program, 0]];
  for (let next = pending.pop(); next !== undefined; next = pending.pop()) {
    const [node, depth] = next;
    const callee =
      node.type === 'CallExpression' && node.callee.type === 'Identifier' ? node.callee : undefined;
    if (callee !== undefined && callee.name === helper) calls.push({ callee, isInText: depth > 0 });
    const isWrapper = depth === 0 && MODULE_WRAPPERS.has(callee?.name ?? '');
    const inner = isWrapper ? -1 : depth + Number(HAS_TEXT.test(node.type));
    for (const child of Object.values(node).flat()) if (isNode(child)) pending.push([child, inner]);
  }
  return calls.toSorted((a, b) => a.callee.start - b.callee.start);
}

function isNode(value: unknown): value is AnyNode {
  return typeof value === 'object' && value !== null && 'type' in value;
}
