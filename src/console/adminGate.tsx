import type { ComponentType, JSX, TargetedSubmitEvent } from "preact";
import { access, logInAsAdmin, server } from "./pageFeed.ts";
import { LoginFields } from "./parts.tsx";

/** Returns a view that asks for the AdminServer's login first, if the server wants one. */
export function forAdmins(Body: ComponentType): ComponentType {
  return () => (access.value?.login === "needed" ? <AdminLogin /> : <Body />);
}

function AdminLogin(): JSX.Element {
  const submit = (event: TargetedSubmitEvent<HTMLFormElement>): void => {
    event.preventDefault();
    const form = new FormData(event.currentTarget);
    logInAsAdmin(`digest ${String(form.get("name"))}:${String(form.get("password"))}`);
  };
  const error = access.value?.error;
  return (
    <form class="panel gate" onSubmit={submit}>
      <h2>Administrator login</h2>
      <p>
        {server.value?.guest === undefined
          ? "This server is reachable from other machines, so this view requires AdminServer credentials."
          : "This view requires the observer's superuser credentials. See the file “login” in its data directory."}
      </p>
      <LoginFields placeholder="super" />
      <p role="alert" class={error === undefined ? "unseen" : "note bad"}>
        {error}
      </p>
      <button type="submit" class="primary">
        Log in
      </button>
    </form>
  );
}
