//! Assignment of product codes. A product gets its code when it is first uploaded and keeps it through all versions. A
//! code is never reused.

use crate::base::ids::ProductId;
use crate::base::product_code::ProductCode;
use crate::state::State;

impl State {
    /// Returns the code of a product uploaded in this province.
    #[must_use]
    pub fn product_code(&self, id: ProductId) -> Option<ProductCode> {
        self.products.codes.serials.get(&id).map(|serial| ProductCode::new(self.province, *serial))
    }

    /// Returns the product of this province that has `code`, even if it was deleted.
    #[must_use]
    pub fn product_by_code(&self, code: ProductCode) -> Option<ProductId> {
        self.products.codes.products.get(&code.serial).copied().filter(|_| code.province() == self.province)
    }
}

/// Gives a new product the next code.
pub(crate) fn assign_code(state: &mut State, id: ProductId) {
    let codes = &mut state.products.codes;
    codes.last += 1;
    codes.products.insert(codes.last, id);
    codes.serials.insert(id, codes.last);
}

/// Checks that products and serial numbers map one to one.
pub(crate) fn check_codes(state: &State) -> Result<(), String> {
    let codes = &state.products.codes;
    for product in state.products() {
        let serial = codes.serials.get(&product.id).filter(|serial| **serial <= codes.last);
        if serial.and_then(|serial| codes.products.get(serial)) != Some(&product.id) {
            return Err(format!("{} has no code of its own", product.id));
        }
    }
    Ok(())
}
