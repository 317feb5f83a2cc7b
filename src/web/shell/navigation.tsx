/** The sidebar, and the top bar and tab bar that replace it on phones. */
import { status } from '../api/cluster.ts';
import { mainPages, toolPages, type pages } from '../pages.ts';
import { follow, path } from '../route.ts';
import { Link } from '../ui/components.tsx';
import { Icon, Logo } from '../ui/icon.tsx';
import { overlay } from '../ui/keys.ts';

function PageLink({ page: [to, name, icon] }: { page: (typeof pages)[number] }) {
  const isCurrent = to === `/${path.value.split('/')[1]}`;
  return (
    <a href={to} aria-current={isCurrent ? 'page' : undefined} onClick={follow}>
      <Icon name={icon} />
      {name}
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
          <PageLink key={page[0]} page={page} />
        ))}
      </nav>
      <nav class="nav secondary" aria-label="Tools">
        {toolPages.map((page) => (
          <PageLink key={page[0]} page={page} />
        ))}
      </nav>
      <p class="sidebar-foot">{status.value?.health?.summary}</p>
    </aside>
  );
}

export function TabBar() {
  return (
    <nav class="tabbar" aria-label="Main">
      {mainPages.map((page) => (
        <PageLink key={page[0]} page={page} />
      ))}
    </nav>
  );
}
