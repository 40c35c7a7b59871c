//! The roles and permissions of the signed-in staff user.

use mpss_domain::SpId;
use mpss_domain::staff::{Permission, Role};

use super::request::{ErrorPage, PageRequest};

impl PageRequest {
    fn has_any(&self, roles: &[Role]) -> bool {
        self.principal.as_ref().is_some_and(|principal| principal.has_any(roles))
    }

    fn is_reviewer(&self) -> bool {
        self.has_any(&[Role::Reviewer])
    }

    /// Returns true if the signed-in user may initiate operations that require the permission.
    pub fn can(&self, permission: Permission) -> bool {
        self.has_any(permission.rule().makers)
    }

    /// Returns the merchant of the signed-in user; `None` for the operator's own staff.
    pub fn own_sp(&self) -> Option<SpId> {
        self.principal.as_ref()?.sp
    }

    /// Fails with a 401 page without a session, and with a 404 page unless the user is the operator's own and has
    /// `permission`.
    pub fn require_staff(&self, permission: Permission) -> Result<(), ErrorPage> {
        self.staff_name().ok_or_else(|| self.not_signed_in())?;
        let is_external = self.principal.as_ref().is_some_and(|principal| principal.is_external());
        if !is_external && self.can(permission) { Ok(()) } else { Err(self.not_found().into()) }
    }

    /// Returns the name of the signed-in reviewer. Fails with a 401 page without a session, and a 404 page for other
    /// roles.
    pub fn require_reviewer(&self) -> Result<String, ErrorPage> {
        let name = self.staff_name().ok_or_else(|| self.not_signed_in())?;
        if self.is_reviewer() { Ok(name.to_owned()) } else { Err(self.not_found().into()) }
    }

    /// Returns the name and merchant of the signed-in merchant user. Fails with a 401 page without a session, and a 404
    /// page for other roles.
    pub fn require_merchant(&self) -> Result<(String, SpId), ErrorPage> {
        let name = self.staff_name().ok_or_else(|| self.not_signed_in())?;
        match self.own_sp() {
            Some(sp) => Ok((name.to_owned(), sp)),
            None => Err(self.not_found().into()),
        }
    }
}
