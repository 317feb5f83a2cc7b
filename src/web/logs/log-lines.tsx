/** Renders lines of a module's output. */
import { isErrorLine, type Line } from './log-text.ts';

export function Lines({ lines }: { lines: readonly Line[] }) {
  return (
    <ol class="log">
      {lines.map((line, index) => (
        <li key={index} class={isErrorLine(line) ? 'error' : ''}>
          <span>
            <Spans line={line} />
            {'\n'}
          </span>
        </li>
      ))}
    </ol>
  );
}

export function Spans({ line }: { line: Line }) {
  return (
    <>
      {line.map(({ text, look }, at) =>
        look === '' ? (
          text
        ) : (
          <span key={at} class={look}>
            {text}
          </span>
        ),
      )}
    </>
  );
}
