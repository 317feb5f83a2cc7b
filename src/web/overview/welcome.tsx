/**
 * The empty state of the overview. It shows this node's capabilities and three ways to get started.
 */
import { signal } from '@preact/signals';
import { nodes } from '../api/cluster.ts';
import { example } from '../new-run/example.ts';
import { Link } from '../ui/components.tsx';
import { Submitter } from '../api/submit.ts';
import { amount } from '../ui/format.ts';

const fault = signal('');
/** A shared submitter ensures that repeated clicks start only one example run. */
const submitter = new Submitter();

async function runExample(): Promise<void> {
  fault.value = '';
  try {
    await submitter.submit({ pipeline: example });
  } catch (error) {
    fault.value = error instanceof Error ? error.message : String(error);
  }
}

export function Welcome() {
  const { slots = 0, tools = {} } = nodes.value.find((node) => node.self)?.capabilities ?? {};
  const found = Object.entries(tools)
    // Tool names that contain a colon are internal to Skein.
    .filter(([name]) => !name.includes(':'))
    .map(([name, version]) => `${name} ${version}`.trim());
  return (
    <div class="welcome">
      <p>No runs yet. This node is ready: {[amount(slots, 'slot'), ...found].join(', ')}.</p>
      <ul class="ways">
        <li>
          <button type="button" class="main" onClick={() => void runExample()}>
            Run an example
          </button>
          <span class="soft">A small pipeline that prints greetings</span>
        </li>
        <li>
          <Link to="/new" class="button">
            New run
          </Link>
          <span class="soft">
            Upload a pipeline, or use <code>skein run FILE</code>
          </span>
        </li>
        <li>
          <Link to="/machines?add=yes" class="button">
            Add a node
          </Link>
          <span class="soft">Spread runs across more hosts</span>
        </li>
      </ul>
      {fault.value === '' ? null : (
        <p role="alert" class="reason">
          {fault.value}
        </p>
      )}
    </div>
  );
}
