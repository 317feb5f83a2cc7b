/** The Settings page. */
import { Page, PageHeader } from '../ui/layout.tsx';

export function Settings() {
  return (
    <Page>
      <PageHeader title="Settings" />
    </Page>
  );
}
