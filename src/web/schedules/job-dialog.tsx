/** The dialog that asks for the input of a task's job, and starts it. */
import type { TriggerJson } from '../../features/triggers/http/trigger-views.ts';
import { write } from '../api/writes.tsx';
import { go } from '../route.ts';
import { FormDialog } from '../settings/section.tsx';
import { triggerParam } from './history.tsx';
import { paramTexts } from './param-texts.ts';

export function JobDialog({ trigger, onClose }: { trigger: TriggerJson; onClose: () => void }) {
  const stored = paramTexts(trigger)['input'] ?? '';
  const start = async (fields: FormData): Promise<void> => {
    const input = (fields.get('input') as string).trim();
    if (input !== '') checkJson(input);
    const body = { expectedVersion: trigger.version, ...(input !== '' && { params: { input } }) };
    const { runId } = await write('triggers/{trigger}:run', { ...triggerParam(trigger), body });
    go(`/runs/${runId}`);
  };
  return (
    <FormDialog title={`Run ${trigger.name}`} action="Start" onSubmit={start} onClose={onClose}>
      <div class="form-row">
        <label for="job-input">Input</label>
        <textarea
          id="job-input"
          class="secret-value"
          name="input"
          aria-describedby="about-job-input"
          rows={4}
          required={stored !== ''}
          spellcheck={false}
          autocapitalize="off"
          defaultValue={stored}
        />
        <span id="about-job-input" class="sub">
          JSON, such as {'{"user": "ada"}'}.
          {stored === '' && ' Leave it empty if the task takes no input.'}
        </span>
      </div>
    </FormDialog>
  );
}

function checkJson(input: string): void {
  try {
    JSON.parse(input);
  } catch (cause) {
    throw new Error('The input is not valid JSON. Put text and field names in double quotes.', {
      cause,
    });
  }
}
