import { render } from "preact";
import { useEffect, useState } from "preact/hooks";
import "uplot/dist/uPlot.min.css";
import { cluster } from "./cluster/cluster.ts";
import { healthOf } from "./cluster/health.ts";
import { login } from "./cluster/login.ts";
import { useSignal } from "./parts/signal.ts";
import "./style.css";
import { ChangesPage } from "./views/changes.tsx";
import { HealthBanner, headlineOf } from "./views/health.tsx";
import { KeysPage } from "./views/keys.tsx";
import { LoginDialog, LoginPage } from "./views/login.tsx";
import { OverviewPage } from "./views/overview.tsx";
import { SlowPage } from "./views/slow.tsx";

const views = {
  cluster: { name: "Cluster", show: OverviewPage },
  keys: { name: "Keys", show: KeysPage },
  changes: { name: "Changes", show: ChangesPage },
  slow: { name: "Slow commands", show: SlowPage },
} as const;

function Dashboard() {
  const { failure, info, members } = useSignal(cluster);
  const { user, isAsking } = useSignal(login);
  const [hash, setHash] = useState(location.hash);
  useEffect(() => {
    const moved = (): void => setHash(location.hash);
    addEventListener("hashchange", moved);
    return () => removeEventListener("hashchange", moved);
  }, []);
  const name = hash.slice(1).split("/")[0]! as keyof typeof views;
  const { show: View } = views[name] ?? views.cluster;
  const isUnauthenticated = failure?.status === 401;
  // Only the cluster overview needs the INFO permission. The other views need only the permissions for their
  // own commands.
  const lacksMetrics = failure?.needsLogin === true && !isUnauthenticated;
  const health = info && healthOf(members, info);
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
            <a key={path} href={`#${path}`} aria-current={view.show === View ? "page" : undefined}>
              {view.name}
            </a>
          ))}
        </nav>
        {!isUnauthenticated && (
          <button type="button" class="quiet" onClick={() => (user === "" ? login.ask(true) : login.end())}>
            {user === "" ? "Log in" : `Log out ${user}`}
          </button>
        )}
      </header>
      <main>
        {health?.severity === "critical" && View !== OverviewPage && <HealthBanner health={health} />}
        {info !== undefined || (lacksMetrics && View !== OverviewPage) ? (
          <View />
        ) : isUnauthenticated ? (
          <LoginPage />
        ) : lacksMetrics ? (
          <section class="verdict warning">
            <h1>Cluster metrics require the INFO permission</h1>
            <p>
              The user {user || "default"} does not have it. <a href="#keys">Keys</a> and the other views show
              what the user's permissions allow.
            </p>
          </section>
        ) : (
          failure !== undefined && (
            <section class="verdict bad">
              <h1>No member is reachable</h1>
              <p>Last error: {failure.message}. Retrying.</p>
            </section>
          )
        )}
      </main>
      {isAsking && <LoginDialog close={() => login.ask(false)} />}
    </>
  );
}

cluster.start();
render(<Dashboard />, document.getElementById("page")!);
