# Input variables.

variable "name" {
  description = "The cluster's name."
  type        = string
}

variable "region" {
  description = "Where it is made."
  type        = string
}

variable "writers" {
  description = "The names of the nodes' roles, by region."
  type        = map(string)
}

variable "settings" {
  description = "A copy needs versioning. The days are for the copy: the sink sets those of its own bucket."
  type = object({
    kms                   = bool
    versioning            = bool
    copy_region           = optional(string)
    infrequent_after_days = optional(number)
    glacier_after_days    = optional(number)
    retention_days        = optional(number)
  })
}
