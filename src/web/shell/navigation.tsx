/** The sidebar, and the top bar and tab bar that replace it on phones. */
import type { ComponentChildren } from 'preact';
import { grouped } from '../../core/text/count.ts';
import { call } from '../api/api.ts';
import { isLockedOut, status } from '../api/cluster.ts';
import { queuedCount } from '../api/queued-count.ts';
import { viewer } from '../api/viewer.ts';
import { mainPages, toolPages, type pages } from '../pages.ts';
import { follow, path } from '../route.ts';
import { Button } from '../ui/button.tsx';
import { Badge, Link } from '../ui/components.tsx';
import { Icon, Logo, statuses, StatusIcon } from '../ui/icon.tsx';
import { overlay } from '../ui/keys.ts';
import { health } from './health-store.ts';
import { concernsOnlyTriggers } from './health.ts';

/** The tab bar has room for this many pages. The others are under "More". */
export const TABS_SHOWN = 5;

function isCurrent(to: string): boolean {
  const [, page] = path.value.split('/');
  return to === (page === 'schedules' ? '/triggers' : `/${page}`);
}

export function PageLink({
  page: [to, name, icon],
  children,
}: {
  page: (typeof pages)[number];
  children?: ComponentChildren;
}) {
  return (
    <a href={to} aria-current={isCurrent(to) ? 'page' : undefined} onClick={follow}>
      <Icon name={icon} />
      {name}
      {children}
    </a>
  );
}

export function Sidebar() {
  return (
    <aside class="sidebar" aria-label="Sidebar">
      <Link to="/" class="brand">
        <Logo />
        Skein
      </Link>
      <button type="button" class="field" onClick={() => (overlay.value = 'find')}>
        <Icon name="search" />
        Search
        <kbd class="push" aria-hidden="true">
          /
        </kbd>
      </button>
      <nav class="nav" aria-label="Main">
        {mainPages.map((page) => (
          <PageLink key={page[0]} page={page}>
            <Mark to={page[0]} />
          </PageLink>
        ))}
      </nav>
      <nav class="nav secondary" aria-label="Tools">
        {toolPages.map((page) => (
          <PageLink key={page[0]} page={page} />
        ))}
      </nav>
      <HealthCard />
      <Connection />
    </aside>
  );
}

/** Shows the count or the warning sign at the end of a link. */
function Mark({ to }: { to: string }) {
  const known = status.value;
  if (known === undefined) return null;
  if (to === '/machines' && health.value.state === 'offline')
    return <StatusIcon state="offline" label="" />;
  if (to === '/triggers' && known.triggerProblems?.length)
    return <StatusIcon state="warning" label="" />;
  if (to === '/queue' && known.queuePaused !== null)
    return <span class="tally paused">Paused</span>;
  const count = to === '/runs' ? known.runs.live : to === '/queue' ? (queuedCount.value ?? 0) : 0;
  return count === 0 ? null : (
    <span class="tally" aria-hidden="true">
      {grouped(count)}
    </span>
  );
}

function healthPath(): string {
  return status.value && concernsOnlyTriggers(status.value) ? '/' : '/machines';
}

function HealthCard() {
  const { state, title, note } = health.value;
  return (
    <div role="status" aria-label="Cluster health">
      <Link to={healthPath()} class={`health ${statuses[state][1]}`}>
        <span class="row">
          <StatusIcon state={state} label="" />
          <b>{title}</b>
        </span>
        <span class="sub">{note}</span>
      </Link>
    </div>
  );
}

function Connection() {
  const name = status.value?.node.name;
  const role = viewer.value?.role ?? 'admin';
  return (
    <p class="sidebar-foot row">
      <span class="grow">
        {name && `Connected to ${name}${role === 'admin' ? '' : ` as a ${role}`}`}
      </span>
      <LogOut class="small quiet" />
    </p>
  );
}

export function LogOut(props: { class?: string }) {
  const logOut = async (): Promise<void> => {
    await call('DELETE', 'session', {});
    // A page with a draft may refuse to be reloaded, and must not stay readable.
    isLockedOut.value = true;
    location.reload();
  };
  return (
    <Button {...props} onClick={logOut}>
      Log out
    </Button>
  );
}

export function TopBar() {
  const { state, title } = health.value;
  const [parentPath, parentName] = mainPages.find(([to]) => path.value.startsWith(`${to}/`)) ?? [];
  return (
    <header class="topbar">
      {parentPath !== undefined ? (
        <Link to={parentPath} class="brand">
          <Icon name="left" class="large" />
          {parentName}
        </Link>
      ) : (
        <Link to="/" class="brand">
          <Logo />
          Skein
        </Link>
      )}
      <Link to={healthPath()} class="push row">
        <Badge state={state}>
          <span class="clip">{title.replace(/ (?:is|are|nodes?)(?= (?:on|off)line$)/, '')}</span>
        </Badge>
      </Link>
      <button
        type="button"
        class="button square quiet"
        aria-label="Search"
        onClick={() => (overlay.value = 'find')}
      >
        <Icon name="search" />
      </button>
    </header>
  );
}

export function TabBar() {
  return (
    <nav class="tabbar" aria-label="Main">
      {mainPages.slice(0, TABS_SHOWN).map((page) => (
        <PageLink key={page[0]} page={page} />
      ))}
      <button type="button" aria-haspopup="dialog" onClick={() => (overlay.value = 'more')}>
        <Icon name="more" />
        More
      </button>
    </nav>
  );
}
