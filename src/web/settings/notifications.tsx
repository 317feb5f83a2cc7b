/** The receivers of the cluster's notifications. */
import { useSignal } from '@preact/signals';
import { groupedCount } from '../../core/text/count.ts';
import type { ReceiverListJson } from '../../features/notifications/http/receivers.ts';
import { nodeNow } from '../api/api.ts';
import { useQuery } from '../api/use-query.ts';
import { change } from '../api/writes.tsx';
import { Button } from '../ui/button.tsx';
import { when } from '../ui/format.ts';
import { Icon, StatusIcon } from '../ui/icon.tsx';
import {
  FormDialog,
  NameField,
  Problem,
  REFRESH_MS,
  RemoveButton,
  report,
  Section,
  TextField,
} from './section.tsx';

type Receiver = ReceiverListJson['receivers'][number];

const events: Readonly<Record<Receiver['on'][number], string>> = {
  failure: 'Run failed',
  success: 'Run succeeded',
  recovery: 'Run recovered',
  approval: 'Approval needed',
  unplaceable: 'No suitable node',
  offline: 'Node offline',
  stalled: 'Cluster stalled',
  'disk-full': 'Disk full',
};
const formats = { json: 'Webhook', ntfy: 'ntfy', slack: 'Slack', email: 'Email' };

export function Notifications() {
  const { value, error } = useQuery('receivers', {}, { everyMs: REFRESH_MS });
  const isAdding = useSignal(false);
  const add = async (fields: FormData): Promise<void> => {
    const { name = '', url, pipeline } = Object.fromEntries(fields) as Record<string, string>;
    const on = fields.getAll('on') as Receiver['on'];
    if (on.length === 0) throw new Error('Choose at least one event.');
    if (value?.receivers.some((receiver) => receiver.name === name))
      throw new Error(`${name} already exists. Remove it first, or choose another name.`);
    const body = { name, url: url!.trim(), on, ...(pipeline && { pipeline }) };
    report(`Added ${name}`, await change('POST', 'receivers', { body }));
  };
  return (
    <Section
      title="Notifications"
      about="Failures, approvals and offline nodes are reported by webhook, ntfy, Slack or email."
      icon="bell"
      role="viewer"
      add="Add receiver"
      onAdd={() => (isAdding.value = true)}
      columns={['Receiver', 'Events', 'Delivery']}
      rows={value?.receivers.map((receiver) => (
        <Row key={receiver.id} receiver={receiver} />
      ))}
      error={error}
      empty="No receivers yet"
    >
      {isAdding.value ? (
        <FormDialog
          title="Add a receiver"
          action="Add"
          onSubmit={add}
          onClose={() => (isAdding.value = false)}
        >
          <NameField />
          <TextField
            label="Address"
            name="url"
            hint="https://HOST/PATH, ntfy+https://HOST/TOPIC, slack+https://HOST/PATH or smtp://HOST?to=ADDRESS. Only the host is shown afterwards."
          />
          <fieldset class="choices paired">
            <legend>Events</legend>
            {Object.entries(events).map(([event, text]) => (
              <label key={event}>
                <input
                  type="checkbox"
                  name="on"
                  value={event}
                  defaultChecked={event !== 'success'}
                />
                {text}
              </label>
            ))}
          </fieldset>
          <TextField
            label="Pipeline"
            name="pipeline"
            hint="Leave it empty to include the runs of all pipelines."
            isOptional
          />
        </FormDialog>
      ) : null}
    </Section>
  );
}

function eventsText(on: Receiver['on']): string {
  const missing = Object.entries(events).filter(([event]) => !on.some((one) => one === event));
  if (missing.length === 0) return 'All events';
  if (missing.length === 1) return `All except “${missing[0]![1]}”`;
  return on.map((event, at) => (at === 0 ? events[event] : events[event].toLowerCase())).join(', ');
}

function Row({ receiver }: { receiver: Receiver }) {
  const { name, address, format, on, pipeline } = receiver;
  const test = async (): Promise<void> => {
    const { delivered, error } = await change('POST', 'receivers/{receiver}:test', {
      receiver: name,
    });
    if (!delivered) throw new Error(`The test to ${name} failed: ${error}`);
  };
  return (
    <tr>
      <td>
        <span class="row">
          <Icon name="bell" class="muted" />
          <span>
            <b>{name}</b> <span class="muted">{formats[format]}</span>
            <span class="sub">{address}</span>
          </span>
        </span>
      </td>
      <td>
        {eventsText(on)}
        {pipeline === null ? null : <span class="sub">Only runs of {pipeline}</span>}
      </td>
      <td>
        <Delivery receiver={receiver} />
      </td>
      <td class="num">
        <Button
          class="small"
          role="admin"
          label={`Send test to ${name}`}
          done={`Delivered a test to ${name}`}
          onClick={test}
        >
          Send test
        </Button>
        <RemoveButton
          name={name}
          noun="receiver"
          remove={() => change('DELETE', 'receivers/{receiver}', { receiver: name })}
          consequence="Its undelivered notifications are dropped."
        />
      </td>
    </tr>
  );
}

function Delivery({ receiver: { problem, pending } }: { receiver: Receiver }) {
  if (problem !== null)
    return (
      <Problem state="failed">
        {problem.error}
        <span class="sub">
          {problem.state === 'retrying' ? 'Retrying' : 'Failing'} since{' '}
          {when(problem.since, nodeNow())}
        </span>
      </Problem>
    );
  return (
    <span class="row">
      <StatusIcon state={pending === 0 ? 'succeeded' : 'queued'} label="" />
      {pending === 0 ? 'Nothing pending' : `Sending ${groupedCount(pending, 'notification')}`}
    </span>
  );
}
