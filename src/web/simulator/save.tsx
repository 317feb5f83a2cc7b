/**
 * Saves the simulator and the current scenario as one HTML file, which works without Skein and on
 * any web host.
 */
import { useSignal } from '@preact/signals';

/** The URLs of the worker script and of the HTML template that embeds it, set by the build. */
declare const SIMULATOR_PROGRAM: string;
declare const LIVE_PAGE: string;

export function Save() {
  const fault = useSignal('');
  const save = async (): Promise<void> => {
    try {
      const [program, page] = await Promise.all([textOf(SIMULATOR_PROGRAM), textOf(LIVE_PAGE)]);
      const file = filled(page, { program, story: location.hash.slice(1) });
      const link = document.createElement('a');
      link.href = URL.createObjectURL(new Blob([file], { type: 'text/html' }));
      link.download = 'skein-simulator.html';
      link.click();
      URL.revokeObjectURL(link.href);
      fault.value = '';
    } catch (error) {
      fault.value = `Could not save the file: ${(error as Error).message}`;
    }
  };
  return (
    <div class="share">
      <button
        type="button"
        class="button"
        title="The saved file works offline and without Skein"
        onClick={() => void save()}
      >
        Save as a file
      </button>
      <span role="status" class="soft">
        {fault.value}
      </span>
    </div>
  );
}

async function textOf(address: string): Promise<string> {
  const response = await fetch(address);
  if (!response.ok) throw new Error(`the node no longer serves ${address}; reload the page`);
  return response.text();
}

/**
 * Embeds the data in the template's script element. `<` is escaped so that the data cannot close
 * the element or open a comment.
 */
function filled(page: string, saved: { readonly program: string; readonly story: string }): string {
  return page.replace('{{simulator}}', () => JSON.stringify(saved).replaceAll('<', '\\u003c'));
}
