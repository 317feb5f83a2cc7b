/** The pipeline editor, which marks the lines that have validation errors. */
import { useRef } from 'preact/hooks';
import type { PipelineProblemJson } from '../../http/views/pipelines.ts';
import { InlineCodeText } from '../ui/components.tsx';
import { StatusIcon } from '../ui/icon.tsx';

const LINES_MIN = 16;
const LINES_MAX = 28;

export function Editor({
  text,
  problems,
  changed,
  replacing,
}: {
  text: string;
  problems: readonly PipelineProblemJson[];
  changed: (text: string) => void;
  /** Is called before an edit that replaces the whole text. */
  replacing: () => void;
}) {
  const area = useRef<HTMLTextAreaElement>(null);
  const numbers = useRef<HTMLPreElement>(null);
  const lines = text.split('\n');
  const wrong = new Set(problems.map(({ line }) => line));
  const height = Math.min(LINES_MAX, Math.max(LINES_MIN, lines.length + 1));
  const show = ({ line, column }: PipelineProblemJson): void => {
    const start = lines.slice(0, line - 1).reduce((sum, each) => sum + each.length + 1, 0);
    const at = start + column - 1;
    area.current?.focus();
    area.current?.setSelectionRange(at, start + (lines[line - 1]?.length ?? 0));
  };
  return (
    <>
      <div class="editor">
        <pre ref={numbers} aria-hidden="true">
          {lines.map((_line, at) => `${wrong.has(at + 1) ? '✗ ' : ''}${at + 1}`).join('\n')}
        </pre>
        <textarea
          ref={area}
          aria-label="Pipeline"
          aria-invalid={problems.length > 0}
          rows={height}
          wrap="off"
          spellcheck={false}
          autocapitalize="off"
          placeholder={'modules:\n  hello:\n    run: echo hello'}
          value={text}
          onBeforeInput={({ currentTarget: { value, selectionStart, selectionEnd } }) => {
            if (selectionEnd - selectionStart >= value.trim().length) replacing();
          }}
          onInput={(event) => changed(event.currentTarget.value)}
          onScroll={(event) => {
            if (numbers.current !== null) numbers.current.scrollTop = event.currentTarget.scrollTop;
          }}
        />
      </div>
      {problems.length === 0 ? null : (
        <ol class="pipeline-problems" aria-label="Errors">
          {problems.map((problem) => (
            <li key={`${problem.line} ${problem.column} ${problem.message}`}>
              <StatusIcon state="failed" label="" />
              <div class="grow">
                <Problem problem={problem} line={lines[problem.line - 1]} show={show} />
              </div>
            </li>
          ))}
        </ol>
      )}
    </>
  );
}

function Problem({
  problem,
  line,
  show,
}: {
  problem: PipelineProblemJson;
  line: string | undefined;
  show: (problem: PipelineProblemJson) => void;
}) {
  const { line: number, column, message, found, allowed, hint } = problem;
  return (
    <>
      {number === 0 ? null : (
        <button type="button" class="link" onClick={() => show(problem)}>
          Line {number}, column {column}
        </button>
      )}{' '}
      <span class="reason">
        <InlineCodeText text={message} />
      </span>
      {line === undefined || line.trim() === '' ? null : <pre>{line.trim()}</pre>}
      {[hint, found && `Found: ${found}`, allowed && `Allowed: ${allowed}`]
        .filter((more) => more !== '')
        .map((more) => (
          <p key={more} class="soft">
            <InlineCodeText text={more} />
          </p>
        ))}
    </>
  );
}
