/** These words only decide which controls are tried, and in what order. */
export const hints = {
  signUp: /sign.?up|regist|create.{0,9}account|\bjoin\b|get.started|users?\/(new|create)/,
  signIn: /(log|sign).?(in|on)\b|sessions?\/new|\bauth/,
  signOut: /(log|sign).?(out|off)/,
  destroy:
    /delete|remove|destroy|trash|danger|\bdel\b|deactivate|disable|revoke|\breset\b|\bclear\b|close.account/,
  create: /\b(new|add|create|write|compose|plus)\b|\+/,
  edit: /\b(edit|update|modify|pencil)\b/,
  dismiss: /\b(close|cancel|dismiss|back|copy|theme|dark|toolbar)\b/,
  acknowledge: /\b(close|dismiss|accept|agree|allow|ok|okay|got it|continue|skip|later|done)\b|[×✕]/,
  menu: /menu|dropdown|toggle|\bmore\b/,
  account: /user|mail|login|account/,
  connection: /host|smtp|imap|proxy|server|api/i,
  marginal: /footer|docs?\b|help|about|terms|privacy|license|changelog|lang|locale/,
  file: /\.(csv|ics|xml|json|txt|md|pdf|zip)(\?|$)|export|download/i,
} as const
