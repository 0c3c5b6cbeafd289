import type { VNode } from "preact"
import type { PageProps } from "../../src/api/contract/pages.ts"
import { Layout } from "../layout.tsx"
import { capitalize } from "../words.ts"

export function LoginPage(props: PageProps<"login">): VNode {
  const { to, provider, hasUsers, acceptsToken, problem } = props
  return (
    <Layout {...props} title="Sign in" returnTo={to} refreshSeconds={0}>
      <div class="card narrow">
        <h1>Sign in</h1>
        {problem && (
          <p class="notice bad" role="alert">
            {capitalize(problem)}
          </p>
        )}
        {!hasUsers && !acceptsToken && (
          <p>
            There are no users yet. Add one on the server with{" "}
            <code>immunity user set NAME --role administer</code>
          </p>
        )}
        {provider && (
          <a class="button" href={`/login/provider?to=${encodeURIComponent(to)}`}>
            Sign in at {provider}
          </a>
        )}
        {hasUsers && (
          <form class="stack" method="post" action="/login">
            <input type="hidden" name="to" value={to} />
            <label>
              Name
              <input
                name="name"
                required
                maxLength={80}
                autocomplete="username"
                autocapitalize="none"
                autocorrect="off"
              />
            </label>
            <label>
              Password
              <input name="password" type="password" required autocomplete="current-password" />
            </label>
            <button class="primary" type="submit">
              Sign in
            </button>
          </form>
        )}
        {acceptsToken && (
          <details class="more" open={!hasUsers}>
            <summary>Use the server's token</summary>
            <form class="stack" method="post" action="/login">
              <p class="muted">
                You can find it in the file <code>token</code> in the server's data folder.
              </p>
              <input type="hidden" name="to" value={to} />
              <label>
                Token
                <input name="token" type="password" required autocomplete="off" />
              </label>
              <button class="primary" type="submit">
                Sign in
              </button>
            </form>
          </details>
        )}
      </div>
    </Layout>
  )
}

export const SignedInPage = (props: PageProps<"signed-in">): VNode => (
  <Layout {...props} title="Signed in" redirect={props.to} refreshSeconds={0}>
    <h1>You are signed in</h1>
    <a href={props.to}>Continue</a>
  </Layout>
)
