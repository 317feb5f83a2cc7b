/** The Settings page: secrets, API tokens and notifications. */
import { Page, PageHeader } from '../ui/layout.tsx';
import { Notifications } from './notifications.tsx';
import { Secrets } from './secrets.tsx';
import { Tokens } from './tokens.tsx';

export function Settings() {
  return (
    <Page>
      <PageHeader title="Settings" note="Changes apply to every node in the cluster" />
      <Secrets />
      <Tokens />
      <Notifications />
    </Page>
  );
}
