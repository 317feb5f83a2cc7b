/** Renders lines of a module's output. */
import type { Line } from './log-text.ts';

export function Lines({ lines }: { lines: readonly Line[] }) {
  return (
    <pre>
      {lines.map((line, index) => (
        <div key={index}>
          <Spans line={line} />
          {'\n'}
        </div>
      ))}
    </pre>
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
