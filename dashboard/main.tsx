import { render } from "preact";
import { useEffect, useRef } from "preact/hooks";
import "uplot/dist/uPlot.min.css";
import { DeletePage } from "./bulk/delete.tsx";
import { MemoryPage } from "./bulk/memory.tsx";
import { cluster } from "./cluster/cluster.ts";
import { userDatabases } from "./cluster/databases.ts";
import { healthOf } from "./cluster/health.ts";
import { login } from "./cluster/login.ts";
import { ConsolePage } from "./console/console.tsx";
import { KeysPage } from "./keys/keys.tsx";
import { lastUrl, useHash, viewOf } from "./parts/route.ts";
import { useSignal } from "./parts/signal.ts";
import { QueuesPage } from "./queues/queues.tsx";
import "./styles/base.css";
import "./styles/bulk.css";
import "./styles/cluster.css";
import "./styles/console.css";
import "./styles/editor.css";
import "./styles/keys.css";
import "./styles/queues.css";
import "./styles/shards.css";
import "./styles/table.css";
import { ChangesPage } from "./views/changes.tsx";
import { ClientsPage } from "./views/clients.tsx";
import { HealthBanner, headlineOf } from "./views/health.tsx";
import { HotKeysPage } from "./views/hot-keys.tsx";
import { LocksPage } from "./views/locks.tsx";
import { LoginDialog, LoginPage } from "./views/login.tsx";
import { OverviewPage } from "./views/overview.tsx";
import { SlowPage } from "./views/slow.tsx";
import { LogoutButton, UnfinishedWork } from "./views/unfinished.tsx";

const views = {
  cluster: { name: "Cluster", show: OverviewPage },
  keys: { name: "Keys", show: KeysPage },
  queues: { name: "Queues", show: QueuesPage },
  memory: { name: "Memory", show: MemoryPage },
  console: { name: "Console", show: ConsolePage },
  clients: { name: "Clients", show: ClientsPage },
  locks: { name: "Locks", show: LocksPage },
  changes: { name: "Changes", show: ChangesPage },
  hot: { name: "Hot keys", show: HotKeysPage },
  slow: { name: "Slow commands", show: SlowPage },
} as const;

function Dashboard() {
  const { failure, info, members, bestOverview, layout } = useSignal(cluster);
  const { user, credentials, isAsking } = useSignal(login);
  const { isLoaded } = useSignal(userDatabases);
  const name = viewOf(useHash());
  const listed = Object.hasOwn(views, name) ? views[name as keyof typeof views] : views.cluster;
  const [tab, View] = name === "delete" ? [views.keys, DeletePage] : [listed, listed.show];
  const isUnauthenticated = failure?.status === 401;
  // Only the cluster overview needs the INFO permission. The other views need only the permissions for their
  // own commands.
  const lacksMetrics = failure?.needsLogin === true && !isUnauthenticated;
  // A view stays mounted through an outage, so that its data and open dialogs are not lost.
  const hasConnected = useRef(false);
  hasConnected.current = !isUnauthenticated && (hasConnected.current || info !== undefined);
  const showsView = info !== undefined || ((lacksMetrics || hasConnected.current) && View !== OverviewPage);
  const health = info && healthOf(members, info, bestOverview?.sharding);
  const isUnreachable = failure !== undefined && !failure.needsLogin && !isUnauthenticated;
  const headline = health ? headlineOf(health) : isUnreachable ? "No member is reachable" : undefined;
  // The title keeps a background tab up to date, whichever view it shows.
  useEffect(() => {
    document.title = headline === undefined ? "kvorum" : `${headline} · kvorum`;
  }, [headline]);
  return (
    <>
      <header class="top">
        <a class="brand" href="#cluster">
          kvorum
        </a>
        <nav>
          {Object.entries(views).map(([path, view]) => (
            <a key={path} href={lastUrl(path)} aria-current={view === tab ? "page" : undefined}>
              {view.name}
            </a>
          ))}
        </nav>
        {!isUnauthenticated && user !== "" && <LogoutButton />}
        {!isUnauthenticated && user === "" && (
          <button type="button" class="quiet" onClick={() => login.ask(true)}>
            Log in
          </button>
        )}
      </header>
      <main>
        {health?.severity === "critical" && View !== OverviewPage && <HealthBanner health={health} />}
        {info === undefined && isUnreachable && (
          <section class="verdict bad">
            <h1>No member is reachable</h1>
            <p>{failure.message} Retrying.</p>
          </section>
        )}
        {lacksMetrics && layout !== undefined && layout.cluster.leader === undefined && (
          <section class="verdict bad">
            <h1>There is no leader</h1>
            <p>
              Commands fail until a majority of the voters is available. A user with permission for INFO sees
              the details.
            </p>
          </section>
        )}
        <UnfinishedWork isHidden={isUnauthenticated} />
        {showsView ? (
          isLoaded && <View key={credentials} />
        ) : isUnauthenticated ? (
          <LoginPage />
        ) : (
          lacksMetrics && (
            <section class="verdict warning">
              <h1>Cluster metrics require the INFO permission</h1>
              <p>
                The user {user || "default"} does not have it. <a href="#keys">Keys</a> and the other views
                show what the user's permissions allow.
              </p>
            </section>
          )
        )}
      </main>
      {isAsking && <LoginDialog close={() => login.ask(false)} />}
    </>
  );
}

cluster.start();
userDatabases.start();
render(<Dashboard />, document.getElementById("page")!);
