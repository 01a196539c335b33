import type { ComponentType } from "preact";
import { ChartsView } from "./charts/view.tsx";
import { ConfigurationView } from "./configuration/view.tsx";
import { EnsembleView } from "./ensemble/view.tsx";
import { ServersView, UnavailableView } from "./gateway/serversView.tsx";
import { withAdminLogin } from "./login.tsx";
import { SessionsView } from "./sessions/view.tsx";
import { TransactionsView } from "./transactions/view.tsx";
import { TreeView } from "./tree/view.tsx";

/** A top-level view of the console. */
interface View {
  /** The view's route: `#/name`. */
  readonly name: string;
  /** The label in the navigation bar. */
  readonly title: string;
  readonly Body: ComponentType;
}

/** All views, in navigation order. The first is the default. */
export const views: readonly View[] = [
  { name: "tree", title: "Tree", Body: TreeView },
  { name: "ensemble", title: "Ensemble", Body: EnsembleView },
  { name: "transactions", title: "Transactions", Body: withAdminLogin(TransactionsView) },
  { name: "sessions", title: "Sessions", Body: withAdminLogin(SessionsView) },
  { name: "charts", title: "Charts", Body: ChartsView },
  { name: "configuration", title: "Configuration", Body: withAdminLogin(ConfigurationView) },
];

/**
 * The views for the standalone `zabra console` gateway. It has no event feed, so views that need the feed
 * show a notice instead.
 */
export const gatewayViews: readonly View[] = views.map((view) =>
  view.name === "tree" ? view : { ...view, Body: view.name === "ensemble" ? ServersView : UnavailableView },
);
