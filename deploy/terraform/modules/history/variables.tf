# Input variables.

variable "name" {
  description = "The cluster's name."
  type        = string
}

variable "region" {
  description = "Where it is made."
  type        = string
}

variable "settings" {
  description = "As the root module's variable `history`."
  type        = object({ after_days = number, keep_replaced_days = number, keep_deleted_days = number })
}
