import type { Application } from "./application.ts"
import { nestImage, railsImage } from "./dockerfiles.ts"
import { fastapi } from "./fastapi.ts"
import { gitea } from "./gitea.ts"
import { nestjs } from "./nestjs.ts"
import { nodeRed } from "./node-red.ts"
import { rails } from "./rails.ts"
import { sveltekit } from "./sveltekit.ts"
import { tomcat } from "./tomcat.ts"
import { wordpress } from "./wordpress.ts"

export const applications: readonly Application[] = [
  rails,
  wordpress,
  tomcat,
  gitea,
  fastapi,
  sveltekit,
  nestjs,
  nodeRed,
  railsImage,
  nestImage,
]
