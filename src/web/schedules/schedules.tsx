/** The Schedules page. */
import { Page, PageHeader } from '../ui/layout.tsx';

export function Schedules() {
  return (
    <Page>
      <PageHeader title="Schedules" />
    </Page>
  );
}
